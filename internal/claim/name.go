package claim

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
)

// A Month counts months in UTC from January of the year 0.
type Month uint32

// MonthOf returns the month to which a measurement belongs, in unix ms.
func MonthOf(measuredAt int64) Month {
	year, month, _ := time.UnixMilli(measuredAt - 1).UTC().Date()
	return Month(year*12 + int(month) - 1)
}

// ParseMonth reads a month such as 2026-11.
func ParseMonth(text string) (Month, error) {
	at, err := time.Parse("2006-01", text)
	if err != nil || at.Year() < 1970 {
		return 0, fmt.Errorf("%.40q is no month: want one like 2026-11", text)
	}
	return MonthOf(at.UnixMilli() + 1), nil
}

// End returns the last instant of the month, in unix ms.
func (m Month) End() int64 {
	return time.Date(0, time.Month(m+2), 1, 0, 0, 0, 0, time.UTC).UnixMilli()
}

func (m Month) String() string { return fmt.Sprintf("%04d-%02d", m/12, m%12+1) }

// Name identifies a claim.
type Name struct {
	Payer, Provider string
	Month           Month
}

// ParseName reads a name such as grant/sola/2026-11.
func ParseName(text string) (Name, error) {
	if parts := strings.Split(text, "/"); len(parts) == 3 && oracle.ValidID(parts[0]) && oracle.ValidID(parts[1]) {
		month, err := ParseMonth(parts[2])
		return Name{parts[0], parts[1], month}, err
	}
	return Name{}, fmt.Errorf("%.80q is no claim: want PAYER/PROVIDER/MONTH, such as grant/sola/2026-11", text)
}

// Pair returns the name of the claim's agreement.
func (n Name) Pair() string { return n.Payer + "/" + n.Provider }

func (n Name) String() string { return n.Pair() + "/" + n.Month.String() }

// MaxParts bounds the payments of one claim.
const MaxParts = 20

// Reference returns the bank reference of a payment, counted from 1. The cluster accepts each reference once, so
// nobody can pay a part twice. It has 18 characters, which all banks take.
func (n Name) Reference(part int) string {
	sum := sha256.Sum256([]byte(n.Pair()))
	return fmt.Sprintf("TVC%02d%02d%X-%02d", n.Month/12%100, n.Month%12+1, sum[:4], part)
}

// ReferencePrefix returns the beginning that the references of all its payments share.
func (n Name) ReferencePrefix() string {
	own, _, _ := strings.Cut(n.Reference(1), "-")
	return own + "-"
}

// HasReference reports whether a bank reference is that of a payment of this claim.
func (n Name) HasReference(reference string) bool {
	return strings.HasPrefix(strings.ToUpper(reference), n.ReferencePrefix())
}

// PaidBy returns the claim of a pair that a bank reference pays, and the part. That is 0 for any other reference.
func PaidBy(payer, provider, reference string) (n Name, part int) {
	var year, month int
	var pair string
	reference = strings.ToUpper(normal(reference))
	if _, err := fmt.Sscanf(reference, "TVC%2d%2d%8s-%2d", &year, &month, &pair, &part); err != nil {
		return Name{}, 0
	}
	n = Name{payer, provider, Month((2000+year)*12 + month - 1)}
	if part < 1 || part > MaxParts || n.Reference(part) != reference {
		return Name{}, 0
	}
	return n, part
}

// PaymentIDs returns the ids that the withdrawal of a payment can have: the usual one, and that after a recovery has lost it.
// Both have the same reference, so at most one exists.
func (n Name) PaymentIDs(part int) []fsm.Identity {
	return []fsm.Identity{fsm.PayoutID(n.Reference(part)), fsm.LostPayoutID(n.Reference(part))}
}

// monthlyExpiry is the time to vote from which a market expects claims, and no steady readings.
const monthlyExpiry = 7 * 24 * time.Hour

// IsMonthly reports whether people verify the readings of a market, so that silence between two claims is normal.
func IsMonthly(v *fsm.View, market string) bool {
	m, _ := v.Oracle().Market(market)
	return IsMonthlyExpiry(v.Genesis(), m.ExpiryBlocks)
}

// IsMonthlyExpiry is [IsMonthly] for a market whose oracles have so many blocks to vote.
func IsMonthlyExpiry(g *genesis.Signed, blocks uint64) bool {
	return blocks >= uint64(monthlyExpiry.Milliseconds())/uint64(g.BlockMs)
}

// IsClaimed reports whether the readings of a meter come in monthly claims.
func IsClaimed(v *fsm.View, m oracle.Meter) bool {
	_, agreed := v.Oracle().Agreement(m.Payer, m.Provider)
	return agreed && IsMonthly(v, m.Market)
}

// Markets returns the monthly markets for which an agreement has a line.
func Markets(v *fsm.View) map[string]bool {
	found := map[string]bool{}
	v.Oracle().Agreements("", "", func(a oracle.Agreement) bool {
		for _, l := range a.Lines {
			if !found[l.Market] && IsMonthly(v, l.Market) {
				found[l.Market] = true
			}
		}
		return true
	})
	return found
}

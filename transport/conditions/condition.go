package conditions

import (
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cluster/diskspace"
	"github.com/tallyvault/tallyvault/cluster/witness"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/keyuse"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
	"github.com/tallyvault/tallyvault/treasury"
)

// Row is one kind of trouble.
type Row struct {
	Name     string
	Severity string // of package api
	// Question is what a person asks when the condition matters, and Threshold the limit at which
	// it is raised.
	Question, Threshold string
	Actor, Command      string
	Runbook             string // file in runbooks, with an anchor
	check               func(*Sight) []Finding
	pace                pace
}

// pace says how a condition is checked.
type pace int

const (
	// quick conditions are checked every two seconds, and raised at once.
	quick pace = iota
	// patient ones are raised at the second check. Elections, the start of a node and the next
	// checkpoint take a moment.
	patient
	// A walk over many records, such as all meters, does not delay the other conditions.
	walk
	// A survey of meters can read the journal and describe each meter, so it does not delay the walks.
	survey
)

// OfNode reports whether the condition is one of a single node, whose operator can act.
func (r Row) OfNode() bool { return r.Actor == operator }

// OfState reports whether the condition follows from the replicated state, and not from what a node notices of nodes and witnesses.
func (r Row) OfState() bool {
	return r.Actor != operator && r.Actor != operators && r.Command != witnessCommand
}

// About returns the condition of one object, for readers of the API.
func (r Row) About(object string, since int64, sentence string) api.Condition {
	return api.Condition{
		Condition: r.Name, Severity: r.Severity, Object: object, Since: since, Sentence: sentence,
		Actor: r.Actor, Command: strings.ReplaceAll(r.Command, Placeholder, phrase.Quote(object)), Runbook: "runbooks/" + r.Runbook,
	}
}

// Condition returns the condition that was found, with a sentence for its reader.
func (f Found) Condition(sentence string) api.Condition {
	out := f.About(f.Object, f.Since, sentence)
	out.Market = f.Records.Market
	if a := f.Advice; a != nil {
		out.Actor, out.Command, out.Runbook = a.Actor, a.Command, "runbooks/"+a.Runbook
	}
	return out
}

// Finding is one object with a condition.
type Finding struct {
	Object   string
	Since    int64 // unix ms, or 0 if unknown
	Sentence string
	// Detail is a longer sentence for those who may read the treasury's affairs, if there is one.
	Detail string
	// WithKey is a longer sentence for all readers who have a key, if there is one.
	WithKey string
	// More are objects of which the same is true, if the finding only counts them.
	More []string
	// Advice replaces that of the row, if others can act.
	Advice *Advice
	// Records, Account or Delayed names the records that the finding shows. Without them it is public.
	Records Records
	Account treasury.AccountID
	Delayed *fsm.Command // a command that waits for the admins' delay
}

// Advice is the next step for somebody.
type Advice struct{ Actor, Command, Runbook string }

// Records says whose records a finding shows.
type Records struct{ Market, Provider, Payer string }

// IsPublic reports whether everybody may read the finding.
func (r Records) IsPublic() bool { return r == Records{} }

// Found is a finding with its row.
type Found struct {
	*Row
	Finding
}

// Who returns the id of the only principal that can act, or "" if there are several.
func (f Found) Who() string {
	if f.Advice != nil && f.Advice.Actor != f.Actor {
		return "" // the admins
	}
	switch f.Actor {
	case waiting.Provider:
		return f.Records.Provider
	case waiting.Payer, waiting.PayerAndAdmins, waiting.PayerOrAdmins:
		return f.Records.Payer
	case waiting.Oracle, waiting.OracleAndAdmins, waiting.KeyOwner, waiting.OwnerAndAdmins, waiting.Operator:
		return f.Object
	}
	return ""
}

// Committee is the object of conditions that concern the whole committee.
const Committee = "committee"

// Sight is what one node knows at one moment.
type Sight struct {
	*fsm.View
	Node      string
	Version   string
	FinalSize uint64
	Status    cluster.Status
	Refused   []cluster.RefusedEntry
	Paused    []Finding // the pauses in force
	Disk      diskspace.Space
	Witnesses []witness.Status // outside the committee
	// CheckpointAt is when the newest checkpoint came, and CertificateEnds the end of the
	// operator's TLS certificate, in unix ms; 0 if there is none.
	CheckpointAt, CertificateEnds int64
	Cosigners                     int       // of that checkpoint
	SnapshotAt                    int64     // when the newest snapshot was written, in unix ms; 0 if there is none
	Clock                         time.Time // this node's own clock
	ClockError                    time.Duration
	ClockDoubt                    cluster.ClockDoubt
	// Uncredited returns a meter's last rejected or expired readings, the newest first.
	Uncredited func(meter string, most int) []api.Reading
	// Exclusions returns the readings of a settlement that changed the excluded total.
	Exclusions func(market string, settlement uint64) []oracle.CreditedReading
	// Rejected returns the reading of a meter that was rejected last. It stands for all of them if Uncredited is nil.
	Rejected func(meter string) (r api.Reading, known bool)
	// Mistakes returns the corrections that contradict their settlements.
	Mistakes func() []api.Dispute
	// Returned returns the deposit that has brought a paid transfer to a payee back, with its repeat, or nil.
	Returned func(*treasury.Withdrawal) *api.Return
	// PaidBefore returns the payments that may have paid the invoice of a disbursement, the newest first. If it is nil,
	// only equal payments under way are found, since the journal has the texts of the others.
	PaidBefore func(*treasury.Disbursement) []api.Disbursement
	// Gaps returns some notices gap of a market, from a leaf on, that were written after a time. The next call continues
	// with the leaf next.
	Gaps func(market string, leaf uint64, since int64) (notices []*fsm.NoticeReceipt, next uint64)
	// KeyUses returns the uses of expiring keys that no new key has taken over.
	KeyUses func() []keyuse.Use

	memory *memory
}

// Rows returns all conditions, in the order of the documentation.
func Rows() []Row { return slices.Clone(table) }

// ms returns the committee's time in unix ms. Without an error, the node's clock shows it too.
func (s *Sight) ms() int64 { return s.Clock.Add(-s.ClockError).UnixMilli() }

// since estimates when a height was reached, by the committee's time.
func (s *Sight) since(height uint64) int64 {
	return s.Now() - waiting.BlocksMs(s.View, s.Height()-min(height, s.Height()))
}

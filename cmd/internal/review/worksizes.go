package review

import (
	"math"
	"slices"
	"sort"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/client/command"
	"github.com/tallyvault/tallyvault/treasury"
)

// A Work is a kind of command, with the number of bytes that a key must sign for it. A hardware token must hold all
// of them. The sizes are those of real encodings with the longest ids and numbers, which a signer cannot shorten.
type Work struct {
	Name string
	// Needed means that the owner of a key cannot do without this command, and cannot make it smaller.
	Needed bool
	// Loss says what the owner loses without a command that is rare, and cannot be made smaller. It is "" for others.
	Loss string
	// Rows is the number of rows that a long command has, or 0 for a command that cannot be divided.
	Rows int

	command string
	payload func(rows int) any
}

// Bytes returns the size of the command with one row.
func (w Work) Bytes() int { return w.bytesWith(1) }

func (w Work) bytesWith(rows int) int { return len(command.Unsigned(w.command, w.payload(rows)).PAE()) }

// RowsWithin returns how many rows fit into so many bytes, at most Rows.
func (w Work) RowsWithin(bytes int) int {
	return sort.Search(w.Rows, func(i int) bool { return w.bytesWith(i+1) > bytes })
}

// WorkOf returns the work of a key with some scopes.
func WorkOf(scopes []string) []Work {
	key := fsm.Key{Scopes: scopes}
	specs := fsm.CommandSpecs()
	return slices.DeleteFunc(slices.Concat(singleWork(), adminWork()), func(w Work) bool {
		return !slices.ContainsFunc(specs, func(s fsm.CommandSpec) bool { return s.Name == w.command && key.Has(s.Scope) })
	})
}

// WorkAfterRotation is [WorkOf] for a key that takes the place of a working one. It needs the way back too.
func WorkAfterRotation(scopes []string) []Work {
	work := WorkOf(scopes)
	for i, w := range work {
		work[i].Needed = w.Needed || w.command == "rotate_key"
	}
	return work
}

// NeededBytes returns the size of the longest command that is needed.
func NeededBytes(work []Work) (bytes int) {
	for _, w := range work {
		if w.Needed {
			bytes = max(bytes, w.Bytes())
		}
	}
	return bytes
}

// Values with long encodings. The author of a command chooses its texts, so these are short.
const (
	wideNumber uint64 = math.MaxUint64
	wideTime   int64  = 9_999_999_999_999
	wideEra           = "99" + genesis.FirstEra
)

var (
	wideID      = strings.Repeat("x", 64)
	wideAddress = strings.Repeat("x", treasury.MaxAddress)
	shortText   = strings.Repeat("x", 35) // as the reference of a bank
	wideAmount  = fsm.Amount{Lo: wideNumber}
)

func needed(name, command string, payload any) Work {
	return Work{Name: name, Needed: true, command: command, payload: func(int) any { return payload }}
}

func optional(name, command string, payload any) Work {
	return Work{Name: name, command: command, payload: func(int) any { return payload }}
}

func rare(name, command, loss string, payload any) Work {
	w := optional(name, command, payload)
	w.Loss = loss
	return w
}

func divisible(name, command string, rows int, payload func(rows int) any) Work {
	return Work{Name: name, Needed: true, Rows: rows, command: command, payload: payload}
}

func repeated[Row any](row Row, n int) []Row { return slices.Repeat([]Row{row}, n) }

// dayOfPrices returns the steps of a day with 25 hours.
func dayOfPrices() fsm.PriceSteps {
	const quarterHours, price = 100, 999_999
	return fsm.PriceSteps{Market: wideID, From: wideTime, Until: repeated(wideTime, quarterHours), UnitPrices: repeated(uint64(price), quarterHours)}
}

// singleWork returns the commands with one signature. Those that are left out are shorter than a needed one of their role.
func singleWork() []Work {
	h := fsm.Header{Era: wideEra, Lane: "15", Nonce: wideNumber, IssuedAt: wideTime, ExpiresAt: wideTime, Signer: new([16]byte)}
	ofMeter := h
	ofMeter.Lane = "m/" + wideID
	quality := claim.Stating(wideNumber)
	row := fsm.ReadingRow{Meter: wideID, Register: wideNumber, MeasuredAt: wideTime, Supersedes: new([32]byte)}
	proposal := fsm.DisbursementBody{Title: shortText, Destination: "payee/" + wideID, Payee: wideAddress, Amount: wideAmount}
	explained := proposal
	explained.Summary = strings.Repeat("x", treasury.MaxSummary)
	return []Work{
		needed("the revocation of a key", "revoke_key", fsm.RevokeKey{Header: h}),
		rare("the rotation to another key", "rotate_key", "Only the admins can then register another key for you.",
			fsm.RotateKey{Header: h, OverlapBlocks: wideNumber}),
		divisible("a claim or an import", "submit_readings", fsm.MaxReadings, func(n int) any {
			return fsm.SubmitReadings{Header: h, Market: wideID, Quality: quality, Readings: repeated(row, n)}
		}),
		needed("a reading", "submit_reading", fsm.SubmitReading{
			Header: ofMeter, Market: wideID, Meter: wideID, Register: wideNumber, MeasuredAt: wideTime, Quality: quality,
		}),
		divisible("a verdict on readings", "attest", fsm.MaxReadings, func(n int) any {
			return fsm.Attest{
				Header: h, Market: wideID, Ranges: []fsm.AttestedRange{{From: wideNumber, To: wideNumber}},
				Values:     repeated(fsm.ObservedValue{Number: wideNumber, Register: wideNumber}, n),
				Exclusions: repeated(fsm.Exclusion{Number: wideNumber, Total: wideNumber, Reason: "not_working"}, n),
			}
		}),
		optional("a vote on a day of prices", "attest_prices", fsm.AttestPrices{Header: h, PriceSteps: dayOfPrices()}),
		needed("a withdrawal", "withdraw", fsm.Withdraw{Header: h, Amount: wideAmount, Payee: wideAddress}),
		divisible("a dispute", "dispute", fsm.MaxDisputesPerCommand, func(n int) any {
			rows := repeated(fsm.DisputedSettlement{Settlement: wideNumber, Owed: wideNumber}, n)
			return fsm.Dispute{Header: h, Market: wideID, Disputes: rows, Reason: "false_reading", Note: shortText}
		}),
		needed("a vote", "vote", fsm.Vote{Header: h, Verdict: "approve"}),
		needed("a proposal", "propose", fsm.Propose{Header: h, DisbursementBody: proposal}),
		optional("a proposal with a long summary", "propose", fsm.Propose{Header: h, DisbursementBody: explained}),
	}
}

// adminWork returns the commands that several admins sign.
func adminWork() []Work {
	h := fsm.ThresholdHeader{Era: wideEra, IssuedAt: wideTime, ExpiresAt: wideTime}
	terms := fsm.PaymentTerms{Account: "provider/" + wideID, Amount: wideAmount, Payee: wideAddress}
	meter := fsm.MeterChange{
		Meter: wideID, Market: &wideID, Provider: &wideID, Payer: &wideID, Decimals: new(uint8(9)),
		CountsFrom: new(wideTime), Start: new(wideNumber), Capacity: new(wideNumber), IntervalMs: new(wideTime),
	}
	line := fsm.AgreementLine{Market: wideID, From: wideTime, Until: wideTime, UnitPrice: new(wideNumber)}
	const noNodeReplaced = "Unless enough other admins can sign it, no node can be replaced, and no node's key rotated."
	node := genesis.Node{Name: wideID, PeerAddress: wideID, APIAddress: wideID}
	return []Work{
		needed("the registration of a member", "register_principal", fsm.RegisterPrincipal{
			ThresholdHeader: h, Principal: wideID, Role: genesis.RoleProvider, DisplayName: wideID, Scopes: []string{"submit_reading"},
		}),
		needed("the replacement of a key", "register_key", fsm.RegisterKey{
			ThresholdHeader: h, Principal: wideID, Scopes: fsm.RoleScopes(genesis.RoleAdmin), Replaces: new([16]byte),
		}),
		needed("an agreement of one line", "set_agreement", fsm.SetAgreement{
			ThresholdHeader: h, Payer: wideID, Provider: wideID, Version: wideNumber, Lines: []fsm.AgreementLine{line}, Ceiling: &wideAmount,
		}),
		needed("the move of a meter", "set_meters", fsm.SetMeters{
			ThresholdHeader: h, Meters: []fsm.MeterChange{{Meter: wideID, Until: new(wideTime)}, meter},
		}),
		divisible("a change of meters", "set_meters", fsm.MaxMetersPerCommand, func(n int) any {
			return fsm.SetMeters{ThresholdHeader: h, Meters: repeated(meter, n)}
		}),
		divisible("a payout or its result", "record_payout", fsm.MaxPayouts, func(n int) any {
			result := fsm.PayoutResult{Reference: shortText, Result: "unknown", PaymentTerms: terms}
			return fsm.RecordPayout{ThresholdHeader: h, Results: repeated(result, n)}
		}),
		optional("a day of prices", "set_prices", fsm.SetPrices{ThresholdHeader: h, PriceSteps: dayOfPrices(), Highest: wideNumber}),
		rare("the replacement of a node", "replace_node", noNodeReplaced, fsm.ReplaceNode{
			ThresholdHeader: h, Old: wideID, Node: genesis.SignedNode{Payload: strict.Encode(node)},
			SealedLogKey: genesis.SealedKey{Node: wideID, Enc: make([]byte, 32), Ciphertext: make([]byte, 48)},
		}),
	}
}

package review

import (
	"cmp"
	"context"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// A row has all that the review knows about one kind of command, beyond its form and the trial. Each part is optional.
type row struct {
	// names returns the things that a payload needs or registers.
	names func(body any) []mention
	// replaces returns the objects that a payload replaces.
	replaces func(body any) []object
	// inForce returns payloads that would set the present values of such objects, for the table of changes.
	inForce func(*reviewer, context.Context) ([]any, error)

	// guard finds obstacles for which money would be lost although the cluster accepts the commands. It must work with
	// nodes that have no trial, and also runs for commands that are signed already.
	guard func(*reviewer, context.Context) error
	// guardsClaims means that the guard reads open claims, and not the books.
	guardsClaims bool
	// doubts finds what a signer must know from the payloads alone, so it also runs without a node.
	doubts func(*reviewer)
	// cautions find what else a signer must know. unread is the note for a signer without an answer of a node.
	cautions checks
	unread   string
	// cautionsSender means that the sender of signed commands gets the cautions too, since they can arise after the last signature.
	cautionsSender bool

	// cause returns a reason for a refusal that ordinary reads prove, or "". It explains more than the trial's code, and
	// takes its place with older nodes.
	cause func(*reviewer, context.Context, *fsm.Command) string
	// record describes the cluster's record that has the form of the only command, or returns "".
	record func(*reviewer, context.Context) string

	// describedByNode means that the command has only the ID of the money that it moves, so even a pipe gets the object.
	describedByNode bool
	// triesFirstOnly means that a later command can pass only some time after the first.
	triesFirstOnly bool
}

// checks add the findings of one subject each. An error means that a check has not seen all that it needs, and does not
// stop the others.
type checks []func(*reviewer, context.Context) error

// Notes for a signer whose cautions could not be read.
const (
	unreadParameters = "The parameters in force could not be read from the cluster. Compare all of them yourself."
	unreadBooks      = "NOT COMPARED with the books. Check the accounts yourself."
	unreadKeys       = "NOT COMPARED with the owner's other keys and their scopes. Check them yourself with tallyvault key list."
	unreadSeries     = "NOT COMPARED with the market's unit, prices, meters and agreements. Check them yourself with tallyvault market prices show."
	unreadDisputes   = "NOT ALL disputes were read, so check them with tallyvault dispute show."
)

var byID = row{describedByNode: true}

// rows has a row for each command. An empty one states that the form and the trial are all there is to check.
var rows = map[fsm.Type]row{
	// Readings, votes and disputes.
	fsm.TypeSubmitReadings: {}, fsm.TypeSettle: {},
	fsm.TypeSubmitReading: {cautions: checks{(*reviewer).claimedHistory}},
	fsm.TypeAttest:        {guard: (*reviewer).guardVotes, guardsClaims: true},
	fsm.TypeDispute:       {guard: guardDisputes((*reviewer).opened), guardsClaims: true, cautions: checks{(*reviewer).claimedExclusions, (*reviewer).meanPrices}},
	fsm.TypeAgree:         {guard: guardDisputes((*reviewer).agreed), guardsClaims: true, cautions: checks{(*reviewer).meanPrices}},
	fsm.TypeResolve: {
		names: of(func(b *fsm.Resolve) []mention { return needs(kindMarket, b.Market) }),
		guard: guardDisputes((*reviewer).resolved), guardsClaims: true,
		cautions: checks{(*reviewer).decisions, (*reviewer).meanPrices}, unread: unreadDisputes,
	},
	fsm.TypeCorrect: {
		names: of(namesOfCorrection), guard: (*reviewer).guardCorrections, cause: (*reviewer).changedSinceCorrection,
		cautions: checks{(*reviewer).correctionCautions, (*reviewer).meanPrices}, unread: unreadBooks,
	},

	// Markets, meters and agreements.
	fsm.TypeSetMarket: {
		replaces: of(func(b *fsm.SetMarket) []object { return named("market", b.Market.Market) }),
		cautions: checks{(*reviewer).marketChanges}, unread: unreadParameters,
	},
	fsm.TypeRollbackMarket: {
		names:    of(func(b *fsm.RollbackMarket) []mention { return needs(kindMarket, b.Market) }),
		cautions: checks{(*reviewer).marketRollbacks}, unread: unreadParameters,
	},
	fsm.TypeSetOracleWeight: {
		names: of(namesOfWeight), replaces: of(objectsOfWeight), inForce: (*reviewer).weights,
		cautions: checks{(*reviewer).lastWeights},
	},
	fsm.TypeRegisterMeters: {names: of(namesOfNewMeters), cautions: checks{(*reviewer).newMeters}, record: (*reviewer).recordOfMeters},
	fsm.TypeSetMeters: {
		names: of(namesOfMeterChanges), replaces: of(objectsOfMeters),
		cautions: checks{(*reviewer).meterChanges}, unread: unreadParameters,
	},
	fsm.TypeSetPrices: {
		names:    of(func(b *fsm.SetPrices) []mention { return needs(kindMarket, b.Market) }),
		cautions: checks{(*reviewer).seriesChanges}, unread: unreadSeries,
	},
	fsm.TypeAttestPrices: {names: of(func(b *fsm.AttestPrices) []mention { return needs(kindMarket, b.Market) })},
	fsm.TypeRebaseMeter: {
		names:    of(func(b *fsm.RebaseMeter) []mention { return needs(kindMeter, b.Meter) }),
		cautions: checks{(*reviewer).rebases}, unread: unreadParameters, cause: (*reviewer).unpricedRebase,
	},
	fsm.TypeSetAgreement: {
		names: of(namesOfAgreement), inForce: (*reviewer).agreements, cautions: checks{(*reviewer).amendments, (*reviewer).agreementCautions},
		replaces: of(func(b *fsm.SetAgreement) []object { return named("agreement", b.Payer+"/"+b.Provider) }),
	},

	// Principals and their keys.
	fsm.TypeRotateKey:          {cautions: checks{(*reviewer).keyChanges}, unread: unreadKeys},
	fsm.TypeRevokeKey:          {cautions: checks{(*reviewer).keyChanges}, unread: unreadKeys, cautionsSender: true},
	fsm.TypeRevokePrincipalKey: {cautions: checks{(*reviewer).keyChanges}, unread: unreadKeys, cautionsSender: true},
	fsm.TypeRegisterPrincipal:  {names: of(namesOfPrincipal), cautions: checks{(*reviewer).firstKeys}},
	fsm.TypeRegisterKey: {
		names:    of(func(b *fsm.RegisterKey) []mention { return needs(kindPrincipal, b.Principal) }),
		cautions: checks{(*reviewer).keyChanges}, unread: unreadKeys, cautionsSender: true,
	},
	fsm.TypeSetProvider: {
		names:    of(func(b *fsm.SetProvider) []mention { return needs(genesis.RoleProvider, b.Provider) }),
		cautions: checks{(*reviewer).keyChanges},
	},
	fsm.TypeSetDisplayName: {names: of(namesOfDisplayName)},
	fsm.TypeRevokePrincipal: {
		names:    of(func(b *fsm.RevokePrincipal) []mention { return needs(kindPrincipal, b.Principal) }),
		cautions: checks{(*reviewer).removals}, unread: unreadKeys, cause: (*reviewer).tooFewAdmins,
	},
	fsm.TypeSetAdminRules: {
		replaces: theOnlyObject, inForce: (*reviewer).adminRules,
		cautions: checks{(*reviewer).allAdminsNeeded}, cause: (*reviewer).tooFewAdmins,
	},

	// Disbursements and their rules.
	fsm.TypeCancel: byID, fsm.TypeQueue: byID, fsm.TypeExecute: byID, fsm.TypeVeto: byID, fsm.TypeRollback: byID,
	fsm.TypeUnpause: {cautions: checks{(*reviewer).unrecordedPayouts}},
	fsm.TypePause:   {}, fsm.TypeSetAsset: {},
	fsm.TypeOpen:        {cautions: ofPayments, describedByNode: true},
	fsm.TypeVote:        {cautions: ofPayments, describedByNode: true},
	fsm.TypePropose:     {names: of(func(b *fsm.Propose) []mention { return recipient(b.Destination) }), cautions: ofPayments},
	fsm.TypeAmend:       {names: of(func(b *fsm.Amend) []mention { return recipient(b.Destination) }), cautions: ofPayments},
	fsm.TypeSetTreasury: {replaces: theOnlyObject, inForce: (*reviewer).treasuryRules},
	fsm.TypeSetHouse: {
		names: of(namesOfHouse), inForce: (*reviewer).houses, cautions: checks{(*reviewer).keylessMembers, (*reviewer).leavingVoters},
		replaces: of(func(b *fsm.SetHouse) []object { return named("house", b.House.House) }),
	},
	fsm.TypeSetBudget: {
		inForce: (*reviewer).budgetsInForce, cautions: checks{(*reviewer).budgets}, unread: unreadBooks,
		replaces: of(func(b *fsm.SetBudget) []object { return named("destination", cmp.Or(b.Destination, "all")) }),
	},
	fsm.TypeSetPayee: {
		doubts:  addressIn(func(b *fsm.SetPayee) string { return b.Address }),
		inForce: (*reviewer).payees, cautions: checks{(*reviewer).affectedPayments},
		replaces: of(func(b *fsm.SetPayee) []object { return named("payee", b.Payee) }),
	},

	// Money that enters or leaves.
	fsm.TypeWithdraw: {
		doubts:   addressIn(func(b *fsm.Withdraw) string { return b.Payee }),
		cautions: checks{(*reviewer).uncoveredWithdrawals, (*reviewer).sameWithdrawals, (*reviewer).withdrawnClaim},
	},
	fsm.TypeCancelWithdrawal: byID,
	fsm.TypeTakeTransfers:    {guard: (*reviewer).guardTakes, cautions: checks{(*reviewer).takeOvers, (*reviewer).olderThanTakes}, cautionsSender: true},
	fsm.TypeRecordPayout:     {cautions: checks{(*reviewer).droppedCorrections, (*reviewer).failedResults}},
	fsm.TypeRecordStatement: {
		doubts: (*reviewer).unbookedLines, unread: unreadBooks,
		cautions: checks{
			(*reviewer).recordedLines, (*reviewer).doubtfulBookings, (*reviewer).releasedPayments, (*reviewer).failedBookings, (*reviewer).delayedDebits,
		},
	},
	fsm.TypePayout: {
		guard: (*reviewer).guardPayouts, cause: (*reviewer).usedReference,
		doubts: (*reviewer).unpayableRows, cautions: checks{(*reviewer).payoutCautions},
	},
	fsm.TypeRecall: {cautions: checks{(*reviewer).recalls, (*reviewer).paidRecalls}, unread: unreadBooks, cause: (*reviewer).closedWithdrawal},
	fsm.TypeDeposit: {
		names: of(namesOfDeposit), record: (*reviewer).recordOfDeposit,
		cautions: checks{(*reviewer).returnedTransfers, (*reviewer).sameDeposits},
	},
	fsm.TypeDebit: {
		names:    of(func(b *fsm.Debit) []mention { return owner(b.Account) }),
		cautions: checks{(*reviewer).debits}, unread: unreadBooks, cause: (*reviewer).usedReference,
	},
	fsm.TypeSetAccount: {
		names:    of(func(b *fsm.SetAccount) []mention { return needs(kindPrincipal, b.Principal) }),
		replaces: of(objectsOfAccount), inForce: (*reviewer).accounts,
		doubts:   addressIn(func(b *fsm.SetAccount) string { return b.Address }),
		cautions: checks{(*reviewer).accountCautions, (*reviewer).waitingAccounts},
	},

	// The committee.
	fsm.TypeReplaceNode: membership, fsm.TypeCancelReplacement: membership, fsm.TypeAddNodes: membership, fsm.TypeRemoveNodes: membership,
	fsm.TypeSetWitnesses: {},
	fsm.TypeRaiseRules:   {cautions: checks{(*reviewer).activations, (*reviewer).olderPrograms}, unread: unreadReleases, cause: (*reviewer).skippedRules, triesFirstOnly: true},
}

// of adapts a function for the payload of one command to a row.
func of[B, T any](f func(*B) T) func(any) T {
	return func(body any) T { return f(body.(*B)) }
}

// A Demand says how much the review of a command depends on a node.
type Demand int

// The demands, from the lowest.
const (
	NoNode       Demand = iota
	AsksNode            // a node adds checks
	ComparesMuch        // without a node, the signer misses facts of the books, the markets, the keys or the nodes
	Guarded             // without a node, money could be lost
)

// DemandOf returns the demand of a command.
func DemandOf(c *fsm.Command) Demand {
	switch r := rows[c.Type]; {
	case r.guard != nil:
		return Guarded
	case r.unread != "":
		return ComparesMuch
	case c.ThresholdHeader() != nil || r.names != nil || r.cautions != nil || r.describedByNode:
		return AsksNode
	}
	return NoNode
}

// ChecksSigned reports whether [Guard] has anything to check in a command.
func ChecksSigned(c *fsm.Command) bool {
	return rows[c.Type].guard != nil || rows[c.Type].cautionsSender
}

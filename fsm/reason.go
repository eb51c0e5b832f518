package fsm

import (
	"cmp"

	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

// Reason explains refusals that have the value Name in their field "reason" or "limit". Its sentences are
// more exact than those of the code.
type Reason struct {
	Name, Cause, Recovery string
}

// Reasons for which a node does not keep a command that waits for signatures. Apply never uses them.
const (
	ReasonOneSignature = "one_signature"
	ReasonDeclined     = "declined"
	ReasonInboxFull    = "inbox_full"
)

// ReasonNotWitnessed explains why a node does not serve a receipt yet. Apply never uses it.
const ReasonNotWitnessed = "not_witnessed"

const (
	reasonOtherTerms       = "other_terms" // the terms of a payment are not those of its withdrawal
	reasonThresholdChanged = "threshold_changed"
	reasonLastAdmins       = "last_admins"
)

// reasonTable lists the reasons with sentences of their own. The API, the command line and the
// generated documentation use it.
var reasonTable = map[Code][]Reason{
	SettlementConflict: {
		{oracle.ReasonClosed, "A later reading of the meter is closed already.", "That reading covered the units since the meter's baseline; earlier ones are not paid. Submit newer readings."},
		{oracle.ReasonTooOld, "The measurement is older than the market accepts.", "Submit a newer reading. It covers the units if the meter has a baseline; otherwise the admins first set a start (meter set --start)."},
		{oracle.ReasonDuplicate, "The meter has an open reading of the same time.", "To correct that reading, name it in supersedes."},
		{oracle.ReasonDecided, "The reading has its quorum, so it cannot be replaced any more.", "Submit a newer reading."},
		{oracle.ReasonTooClose, "The meter has another reading less than half its interval away (interval_ms).", "Submit the next reading later. It covers all units since the meter's baseline."},
		{oracle.ReasonRangeHash, "The range contains other readings than the oracle has seen.", "Read the open readings again, and sign another vote."},
		{oracle.ReasonPending, "The meter has open readings.", "Wait until the oracles have closed them: tallyvault explain METER."},
		{oracle.ReasonUnknown, "There is no such meter or reading, or it is not yours.", "Check the id and the time; tallyvault meter list shows your meters."},
		{oracle.ReasonAlreadySettled, "Everything up to that time is settled.", "No further step is needed."},
		{oracle.ReasonNotDue, "The oracles have not decided yet.", "Wait for their votes; the reading closes at the given height at the latest."},
		{"no_settlement", "There is no such settlement, or it is not yours, or its dispute window is over.", "Check the number: tallyvault settlements lists those that are not paid out yet."},
		{oracle.ReasonReleased, "The dispute window of the settlement is over.", "Settle the difference with the other party, or ask the admins for a payment from the treasury."},
		{oracle.ReasonDisputed, "These units are disputed already, or were decided.", "See tallyvault dispute list, also with --ended; a settlement without money can have one dispute at a time."},
		{oracle.ReasonFoundOwed, "The admins have found at least so many units owed.", "Only units beyond them can be disputed."},
		{oracle.ReasonCredited, "Oracles have credited the excluded units since.", "See the newest settlements of the meter: tallyvault explain METER."},
		{oracle.ReasonRestored, "The settlement is the result of a dispute, which is decided.", "No further step is possible."},
		{oracle.ReasonExpired, "Nobody submitted such a reading in time.", "Submit a reading. It covers the units if the meter has a baseline."},
		{oracle.ReasonNotSettled, "The meter's market has no settlement with this number yet.", "Take the number from the claim's sheet, and write the correction again."},
		{oracle.ReasonStillOpen, "The settlement is not released yet, or it has an open dispute.", "Dispute it while its money is held. Otherwise correct it after its release and the end of its disputes."},
		{oracle.ReasonRetired, "The meter is retired, and the reading was measured after that.", "Submit a reading of its last moment (until), and later ones for its successor: tallyvault explain METER."},
		{oracle.ReasonAboveHighest, "The register is above the highest one that the meter may show.", "Check the register. The admins can raise the limit: tallyvault meter set METER --highest REGISTER --post."},
	},
	MeterMismatch: {
		{oracle.ReasonOtherPair, "The meter has another payer or provider than the correction.", "Write a correction for the meter's own agreement: tallyvault explain METER shows its parties."},
	},
	Expired: {
		{reasonThresholdChanged, "The admins have lowered the threshold since the command was written.", "Write and sign the command again."},
	},
	InvalidTransition: {
		{oracle.ReasonChangedSince, "The agreement has changed, or was corrected, since the command was written.", "Read it again (tallyvault agreement show), then write and sign the change again."},
		{oracle.ReasonAboveUsed, "The corrections would claw back more than was ever settled under the agreement.", "Compare the rows with their settlements and with earlier corrections (tallyvault agreement show)."},
		{oracle.ReasonBackdated, "The command would change past prices of an agreement in use, or of a market with readings.", "Let the change begin later. Correct an overpayment by a dispute with the reason not_owed."},
		{oracle.ReasonCoarse, "The market's price is below 1,000 minor units, so rounding the means of a series would cost several percent.", "Use a market with a larger unit, such as MWh: tallyvault market set --help."},
		{oracle.ReasonHole, "The prices begin after the end of the series (priced_until), so some time would have none.", "Add the prices from that end on. tallyvault market prices show has it."},
		{oracle.ReasonNoSeries, "The market has no price series.", "Check the market. The admins begin a series: tallyvault market prices set --help."},
		{oracle.ReasonAboveHighest, "The price of a step is above the highest one that the admins allow.", "Check its unit. If it is right, the admins raise the highest price: tallyvault market prices set --help."},
		{oracle.ReasonCredited, "The market has credited readings, so its row cannot be replaced from the start.", "Change it from a later epoch on, without --from-start."},
		{reasonLastAdmins, "Fewer admins than the threshold would be able to sign.", "Register another admin first, or lower the threshold: tallyvault admin rules."},
		{oracle.ReasonNotNewest, "Only the newest change of a market can be rolled back, and those that are not valid yet.", "Name the newest one, or set the parameters with tallyvault market set."},
		{oracle.ReasonWindowOver, "The change is too old to be rolled back.", "Set the parameters with tallyvault market set."},
		{oracle.ReasonNotInTheFuture, "The activation epoch has begun already.", "Sign the change again for a later epoch, which leaves enough time for all signatures."},
		{treasury.ReasonTaken, "An admin has taken this transfer to the bank, in another file or list.", "Ask that admin or the bank. Take it over only if the bank never got it: tallyvault treasury payouts --help."},
		{treasury.ReasonHeldBack, "An undecided debit on the bank's statement may have paid this already.", "Decide that line first: tallyvault treasury record-statement --post."},
		{treasury.ReasonHasLine, "The reference belongs to another line of the bank.", "Ask the bank whether it has booked the payment twice. Then decide the line: tallyvault treasury record-statement --post."},
		{treasury.ReasonOtherRevision, "The line of the bank was recorded or changed since the command was written.", "Record the statement again: tallyvault treasury record-statement FILE --post."},
		{ReasonOneSignature, "The command takes one signature, so no other admin has to approve it.", "Send it: tallyvault submit FILE."},
		{ReasonDeclined, "You have declined this command, which is final.", "If you have changed your mind, sign a new command with the same content."},
		{"decimals", "The cluster's currency has a different number of decimal places, which can never change.", "Keep the decimal places: only the name and the symbol can change."},
		{reasonChangePending, "Another change of the committee is not in effect yet.", "Wait for it, or cancel it: tallyvault node cancel-change NODE --post."},
		{reasonCommitteeSize, "A committee has 3, 5 or 7 nodes.", "To exchange a node, use tallyvault node replace."},
		{reasonTooManyFaulty, "A committee of that size cannot tolerate so many Byzantine nodes.", "State a lower number with --faulty: 0 for three nodes, at most 1 for five and 2 for seven."},
		{oracle.ReasonFixed, "This cannot change: the asset of a market, or the market, parties, digits and start of a meter that has counted.", "Keep the asset. Give such a meter a successor: tallyvault meter move --help."},
	},
	NotFound: {
		{ReasonNotWitnessed, "The record is final, but too few outside witnesses have cosigned it yet.", "Nothing is lost: try again later. tallyvault witness list shows which witness is missing."},
	},
	LimitExceeded: {
		{oracle.LimitPricedUntil, "The market's price series has no price for the time of measuring yet.", "Keep the reading, and send it again with the same time of measuring once the oracles or the admins have stated that price. tallyvault market prices show has the end of the series."},
		{oracle.LimitSteps, "A command has at most 512 steps, and a price series at most 16,384 that are not over.", "Send fewer steps, and the others later."},
		{ReasonInboxFull, "Too many commands that you have posted wait for signatures.", "Cancel some of them: tallyvault command decline ID --reason TEXT."},
	},
	InvalidTarget: {
		{reasonOtherTerms, "The withdrawal has another account, amount or payment address than the command states.", "Find out who wrote the command and why. tallyvault explain ID shows the withdrawal as it is."},
		{treasury.ReasonUnknownAccount, "There is no such account.", "Write what the owner is before the name, such as payer/NAME or provider/NAME. tallyvault payer list and tallyvault provider list show the names."},
		{treasury.ReasonMalformedAccount, "This is not the form of an account.", "Accounts are treasury, payer/NAME, provider/NAME and, for payments to outside, payee/NAME."},
		{treasury.ReasonOtherAsset, "The accounts hold different assets.", "Use an account of the cluster's money."},
		{treasury.ReasonMalformedAsset, "This is not the name of an asset.", "Omit it: the CLI fills in the cluster's asset."},
		{"asset", "The cluster has another asset.", "Omit it: the CLI fills in the cluster's asset."},
		{treasury.ReasonZeroAmount, "The amount is zero.", "State an amount above zero."},
		{treasury.ReasonAmount, "The amount is zero, or more than the ledger can hold.", "State an amount above zero."},
		{treasury.ReasonSameAccount, "The money would return to the account from which it comes.", "Name another account."},
		{treasury.ReasonOtherAddress, "Another payment address is registered for this recipient.", "State the registered address. Only the admins can change it with tallyvault account set, or tallyvault treasury set-payee."},
		{treasury.ReasonNoAddress, "A payout without a request goes only to a registered account, and this owner has none.", "Register it (tallyvault account set), or let the owner withdraw the money."},
		{treasury.ReasonAddressTaken, "The payment address belongs to another payee.", "Pay that payee, or compare the address with the invoice."},
		{"external", "The account stands for the world outside the cluster.", "Name the account that gets the money: treasury, payer/NAME or provider/NAME."},
		{"held", "The cluster itself keeps this account: its money waits for the end of dispute windows.", "Name the account without /held."},
		{"not_spendable", "The cluster itself keeps this account.", "Name treasury, payer/NAME or provider/NAME."},
		{reasonWitnesses, "A witness has an invalid key or URL, is named twice or is a node of this cluster; or more witnesses are required than named.", "Name at most 8 witnesses outside the committee, each with the verifier key that its operator publishes. ML-DSA-44 keys need protocol version 2."},
		{"money", "The currency's name, symbol or number of decimal places is not valid.", "Use a symbol of at most 12 letters and digits, such as EUR, and at most 18 decimal places."},
		{"display_name", "The display name is too long, or has characters with which it could imitate another name or an id.", "Use at most 64 bytes: letters of one script, digits, single spaces and . , & ' -. A name whose Greek or Cyrillic letters all look like Latin ones is written with Latin ones."},
		{"name_of_another", "The display name contains the id of another principal or node.", "Remove that id from the name."},
	},
	InsufficientFunds: {
		{"receivables", "The payer owes settlements, and cannot withdraw money before they are paid.", "Deposit what is missing: tallyvault explain PAYER shows how much."},
		{"fines", "The provider owes fines after disputes.", "Withdraw at most the balance without the amount owed."},
		{treasury.ReasonLostPayout, "The account owes a debit, a correction, or a payout that a recovery has lost.", "Wait until the account has that amount: it is then debited. Deposit only money that the bank has received. Cancelled withdrawals count too."},
		{"bond", "The bond of a dispute is higher than the balance.", "Ask an oracle to open the dispute, since it needs no bond. Otherwise deposit the difference, or dispute fewer settlements."},
		{"open_readings", "A part of the money is owed for readings that are not settled yet.", "Withdraw at most the balance without the amount owed."},
	},
}

// Reasons returns the reasons of a code that have sentences of their own.
func (c Code) Reasons() []Reason { return reasonTable[c] }

// Reason returns the sentences for the refusal's reason, if there are any.
func (r *Refusal) Reason() (Reason, bool) {
	for _, known := range r.Code.Reasons() {
		if known.Name == cmp.Or(r.Field("reason"), r.Field("limit")) {
			return known, true
		}
	}
	return Reason{}, false
}

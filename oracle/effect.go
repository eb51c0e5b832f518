package oracle

import (
	"crypto/sha256"

	"lukechampine.com/uint128"
)

// Amount is a number of minor units of one asset.
type Amount = uint128.Uint128

// Effect is work for the caller: money to move, a receipt to write, or a call to
// schedule. Effects are data and come in order.
type Effect interface{ effect() }

// Status is the way in which a reading closed without a settlement.
type Status string

// The ways to close without a settlement.
const (
	Baseline     Status = "baseline"
	Rejected     Status = "rejected"
	QuorumFailed Status = "quorum_failed"
	Superseded   Status = "superseded"
)

// Reason is the cause of a rejection, and of a failed quorum if votes were not the only one. It
// is empty for other statuses.
type Reason string

// The reasons for which readings credit nothing.
const (
	Outvoted     Reason = "outvoted"
	Decreasing   Reason = "decreasing"
	OverCapacity Reason = "over_capacity"
	Deviation    Reason = "deviation"
	Unobserved   Reason = "unobserved"
	Retired      Reason = ReasonRetired
	AboveHighest Reason = ReasonAboveHighest
	// UnclearExclusion means that oracles stated different excluded totals, and that missing
	// votes could have decided between them.
	UnclearExclusion Reason = "exclusion"
)

// DueExpire schedules a call of Expire at the height.
type DueExpire struct {
	Market         string
	Number, Height uint64
}

// DueClose schedules a call of CloseMeter for the replicated height Height.
type DueClose struct {
	Meter  string
	Height uint64
}

// DueSettle schedules a call of SettleDue at the height.
type DueSettle struct {
	Meter  string
	Height uint64
}

// DueRelease schedules a call of ReleaseDue at the height.
type DueRelease struct {
	Market             string
	Settlement, Height uint64
}

// DueDispute schedules another call of EndDispute at the height.
type DueDispute struct {
	Market         string
	Number, Height uint64
}

// Cut reports units that a settlement leaves out because of an agreement. For restored units, the settlement is
// the one that excluded them.
type Cut struct {
	Market                 string
	Settlement             uint64
	Meter, Provider, Payer string
	Decimals               uint8
	// Outside units lie outside the dates, and Lost ones were restored after a rebase. Neither are ever paid.
	// Waiting units are credited with a later reading, as far as there is room then.
	Outside, Lost, Waiting uint64
	Used                   Amount // less corrections
	Ceiling                Ceiling
	Corrected              Amount // by which corrections have lowered Used
}

// Closed reports a reading that closed and credited nothing. Required and Actual
// are the weights of a failed quorum.
type Closed struct {
	Reading          Reading
	Status           Status
	Reason           Reason
	Required, Actual uint64
}

// Credited reports a reading that closed and whose units count. It is settled at the height
// Settles at the latest.
type Credited struct {
	Reading Reading
	Settles uint64
}

// Settled reports a new settlement. Readings are in order of measuring. Their votes refer to
// Oracles, the members of the electorate. Required is the accepting weight that each reading needed.
type Settled struct {
	Settlement Settlement
	Readings   []CreditedReading
	Oracles    []Member
	Required   uint64

	// Deprecated: use the Reading of [Credited]. This one is set in mode real_time, where a reading settles alone.
	Reading Reading
}

// CreditedReading is a reading that a settlement covers.
type CreditedReading struct {
	Number   uint64
	Identity Identity
	Accepted uint64 // bit mask over the electorate: the members that accepted it

	// Excluded is the meter's excluded total from this reading on, Reason the cause, and
	// ExcludedBy the mask of the members that stated this total or a higher one, if oracles
	// changed the total with this reading.
	Excluded, ExcludedBy uint64
	Reason               string
}

// Released reports the end of a settlement's dispute window.
type Released struct {
	Settlement Settlement
}

// DisputeAgreed reports that one of the two parties agrees with the opener of a dispute.
type DisputeAgreed struct {
	Dispute Dispute
	By      string
}

// DisputeEnded reports the end of a dispute. The disputed part falls into the refund to the payer
// and the returned part. The latter belongs to the settlement again, or to the owners of the held
// money if the settlement is released. Restored units are a settlement of their own.
type DisputeEnded struct {
	Dispute          Dispute
	Upheld           uint64 // the number of units about which the opener was right
	How              string
	Refund, Returned Part
	Fine             Amount // for the provider
	BondLost         bool   // the bond goes to the other party
	Funded           bool   // the payer has paid for the settlement
	Released         bool   // the rest of the settlement was released before
	Note             string // an explanation of the admins
}

// Equivocated is the evidence that an oracle voted in two ways on one reading.
// First stands; Second changed nothing. Each is "accept" or "reject", followed by
// ":" and the observed register, and by " excluded:" and the excluded total, if the vote had
// them.
type Equivocated struct {
	Market, Oracle string
	Number         uint64
	First, Second  string
}

func (DueExpire) effect()     {}
func (DueClose) effect()      {}
func (DueSettle) effect()     {}
func (DueRelease) effect()    {}
func (DueDispute) effect()    {}
func (Cut) effect()           {}
func (Closed) effect()        {}
func (Credited) effect()      {}
func (Settled) effect()       {}
func (Released) effect()      {}
func (Equivocated) effect()   {}
func (DisputeAgreed) effect() {}
func (DisputeEnded) effect()  {}

// Settlement is the amount that a payer owes a provider for metered units.
type Settlement struct {
	Number                                uint64
	Market, Meter, Provider, Payer, Asset string

	// Count is the number of settled readings: one in a market of mode real_time. Root is
	// the RFC 6962 root over their identities in order of measuring. FromNumber and
	// ToNumber are the lowest and highest of their numbers.
	Count                uint64
	Root                 [sha256.Size]byte
	FromNumber, ToNumber uint64

	// Delta is the growth of the register without that of the excluded total.
	FromRegister, ToRegister, Delta uint64
	ExcludedBefore, ExcludedAfter   uint64
	FromMeasuredAt, ToMeasuredAt    int64

	// Terms and money: Gross = floor((Delta x UnitPrice + RemainderBefore) /
	// 10^Decimals), and RemainderAfter is the rest of that division. Fee =
	// floor((Gross x FeeBps + FeeRemainderBefore) / 10,000) in the same way. Net = Gross -
	// Fee.
	UnitPrice                             uint64
	Decimals                              uint8
	FeeBps                                uint32
	RemainderBefore, RemainderAfter       uint64
	FeeRemainderBefore, FeeRemainderAfter uint32
	Gross, Fee, Net                       Amount

	// Agreed means that the price is that of an agreement, against whose ceiling the gross counts.
	Rehearsal, Agreed bool

	// Disputed is the part that open disputes concern, and Refunded the part that the payer got
	// back. FoundOwed is the number of units that the admins found owed: nobody can dispute them
	// again. Reclaimed is the number of excluded units that disputes concern, that were restored, or
	// that the admins denied. Disputes counts the open ones.
	Disputed, Refunded   Part
	FoundOwed, Reclaimed uint64
	Disputes             uint32
	// Agreements counts the disputes that ended by an agreement.
	Agreements uint8

	// Released means that only its disputes keep the settlement. Suspended means that it
	// waits for the end of a dispute before its payer must pay.
	Released, Suspended bool

	// Restores is the settlement that excluded these units, or zero.
	Restores uint64

	// Height is that of the closing. ReleaseHeight is the end of the dispute
	// window, or zero while the amounts are not held yet.
	Height, ReleaseHeight uint64
}

// PricesChanged reports the steps that replace all after From. Oracles is empty if the admins set them.
type PricesChanged struct {
	Prices
	Oracles []string
}

// Gap reports a reading that gets the lowest of its prices, and less than their mean.
type Gap struct {
	Market, Meter, Provider, Payer string
	Reading                        uint64
	From, Until                    int64 // the measurements of its base and of the reading
	Units                          uint64
	Decimals                       uint8
	UnitPrice, Mean                uint64
}

func (PricesChanged) effect() {}
func (Gap) effect()           {}

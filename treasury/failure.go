package treasury

// Failure is an error that a disbursement keeps until the cause is gone.
type Failure struct {
	Code   Code // "" for none
	Detail string
	// Subject names the cause: accounts, or ids joined by commas.
	Subject     string
	Attempts    uint32
	First, Last int64 // unix ms
	// Next is the treasury height of the next automatic retry. It is 0 if the
	// disbursement waits for an event or a person, or has ended.
	Next uint64
}

// The details of failures. The set is closed.
const (
	DetailFree         = "treasury_free"   // InsufficientFunds: less is free than the amount
	DetailNoAccount    = "unknown_account" // InvalidTarget
	DetailOtherAsset   = "other_asset"     // InvalidTarget
	DetailNoPayee      = "unknown_payee"   // InvalidTarget
	DetailOtherAddress = "other_address"   // InvalidTarget: the body and the registration differ
	DetailEnded        = "ended_otherwise" // StaleDependency
	DetailCycle        = "cycle"           // CircularDependency
	DetailEpochCap     = "epoch_cap"       // ExecutionFailed, like all below
	DetailDestination  = "destination_cap"
	DetailAboveCap     = "above_cap"
	DetailBudget       = "budget"
	DetailFourEyes     = "four_eyes"
	DetailContent      = "content"
	DetailLedger       = "ledger_limit"
	DetailDepth        = "dependency_depth"
	DetailGraph        = "dependency_graph"
)

// Remedy is the advice for a failure.
type Remedy struct {
	// Retries reports that the executor retries by itself.
	Retries bool
	// Actor is the role that must act, or "nobody" if time or money solves the
	// problem.
	Actor string
	// Recovery is the next step, as one sentence.
	Recovery string

	// Deprecated: use Actor.
	Who string
}

// remedies lists all failures.
var remedies = []struct {
	code            Code
	detail          string
	retries         bool
	actor, recovery string
}{
	{InsufficientFunds, DetailFree, true, "admins", "Deposit money into the treasury, or wait until other reservations end. The payment is retried as soon as money is free, oldest first."},
	{InvalidTarget, DetailNoAccount, true, "admins", "Register the payer or provider in the destination. The payment is then retried automatically."},
	{InvalidTarget, DetailOtherAsset, true, "proposer", "The destination holds another asset. Veto the disbursement and propose it again with an account of the treasury's asset."},
	{InvalidTarget, DetailNoPayee, true, "admins", "Register the payee with its payment address (set_payee). The payment is then retried automatically."},
	{InvalidTarget, DetailOtherAddress, true, "proposer", "The payee is registered with another payment address than the one voted on. Veto the disbursement and propose it again with the registered address."},
	{StaleDependency, DetailEnded, false, "proposer", "Propose the disbursement again without the ended dependency, or propose that dependency again first."},
	{CircularDependency, DetailCycle, false, "proposer", "Propose the disbursement again without one of the dependencies in the cycle."},
	{ExecutionFailed, DetailEpochCap, true, "nobody", "The cap of this epoch is used up. The payment is retried in the next epoch."},
	{ExecutionFailed, DetailDestination, true, "nobody", "The destination's cap of this epoch is used up. The payment is retried in the next epoch."},
	{ExecutionFailed, DetailAboveCap, true, "admins", "The amount exceeds a cap. Raise the cap with set_treasury, or veto the disbursement."},
	{ExecutionFailed, DetailBudget, true, "admins", "The payment does not fit a budget. It is retried in the first epoch in which it fits, and expires if that is after its grace. The admins can raise the budget: tallyvault treasury budget set --help."},
	{ExecutionFailed, DetailFourEyes, false, "admins", "Two admins other than the proposer must each send execute. If the limit is exceeded only together with other payments to this destination, it is also retried in the next epoch."},
	{ExecutionFailed, DetailContent, false, "admins", "The stored disbursement differs from the one that was voted on. Veto it and compare the nodes' digests."},
	{ExecutionFailed, DetailLedger, true, "admins", "The transfer exceeds the ledger's limits. Veto the disbursement and pay another account."},
	{ExecutionFailed, DetailDepth, false, "proposer", "Propose the disbursement again with a shorter chain of dependencies."},
	{ExecutionFailed, DetailGraph, false, "proposer", "Propose the disbursement again with fewer direct and indirect dependencies."},
}

// Remedy returns the advice for a failure.
func (f Failure) Remedy() Remedy {
	for _, r := range remedies {
		if r.code == f.Code && r.detail == f.Detail {
			return Remedy{Retries: r.retries, Actor: r.actor, Recovery: r.recovery, Who: r.actor}
		}
	}
	return Remedy{}
}

// again returns the failure after another attempt with the same or another cause.
func (f Failure) again(found Failure, c Clock) Failure {
	found.Attempts, found.First, found.Last = 1, c.Now, c.Now
	if f.Code == found.Code && f.Detail == found.Detail {
		found.Attempts, found.First = f.Attempts+1, f.First
	}
	return found
}

// maxBackoff limits the interval between two attempts, as a power of two heights.
const maxBackoff = 12

// backoff returns the number of heights before the next attempt.
func backoff(attempts uint32) uint64 { return 1 << min(attempts, maxBackoff) }

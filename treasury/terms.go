package treasury

import "lukechampine.com/uint128"

// Asset is the currency of the treasury.
const Asset = "BLOCK"

// Limits of the committee's rules.
const (
	MaxBrackets = 16
	MaxQuorums  = 8
	// MaxWindowEpochs bounds every window, so that no sum of heights overflows.
	MaxWindowEpochs = 100_000_000
	maxEpochBlocks  = 10_000_000

	million = 1_000_000
	// minQuorumPpm keeps a house from approving something that most of its weight
	// opposes.
	minQuorumPpm = million/2 + 1
)

// Quorum is the share of a house's weight that must approve, in millionths.
type Quorum struct {
	House string
	Ppm   uint32
}

// Terms are the conditions for deciding and paying a disbursement. Windows are in
// epochs of Params.EpochBlocks heights.
type Terms struct {
	Quorums        []Quorum // in order of house
	VoteEpochs     uint64
	TimelockEpochs uint64
	RollbackEpochs uint64

	// Deprecated: use Quorums. The book fills both; if the caller sets this one, it counts.
	Quorum []Quorum
	filled []Quorum // Quorum as the book filled it
}

// Bracket holds the minimum terms for disbursements from an amount on.
type Bracket struct {
	From Amount
	Terms
}

// Params are the committee's rules for its treasury.
type Params struct {
	// EpochBlocks is the number of heights in an epoch. It belongs to the cluster
	// and never changes.
	EpochBlocks uint64
	// GraceEpochs is how long a draft may wait to be opened, and a queued or
	// timelocked disbursement to become executable.
	GraceEpochs uint64
	// The caps, and the amount above which two people must confirm an execution.
	// Zero means no limit.
	EpochCap       Amount // executed in one epoch
	DestinationCap Amount // executed in one epoch to one destination
	FourEyesAbove  Amount
	// Brackets are in order of From and start at zero.
	Brackets []Bracket
}

// Validate checks the parameters by themselves.
func (p Params) Validate() *Refusal {
	switch {
	case p.EpochBlocks == 0 || p.EpochBlocks > maxEpochBlocks:
		return malformed("epoch_blocks", ReasonOutOfRange)
	case p.GraceEpochs == 0 || p.GraceEpochs > MaxWindowEpochs:
		return malformed("grace_epochs", ReasonOutOfRange)
	case len(p.Brackets) == 0 || len(p.Brackets) > MaxBrackets:
		return malformed("brackets", ReasonOutOfRange)
	case !p.Brackets[0].From.IsZero():
		return malformed("brackets", ReasonNotFromZero)
	case p.EpochCap.Cmp(maxMoney) > 0 || p.DestinationCap.Cmp(maxMoney) > 0 || p.FourEyesAbove.Cmp(maxMoney) > 0:
		return malformed("caps", ReasonOutOfRange)
	}
	for i, b := range p.synced().Brackets {
		if i > 0 && b.From.Cmp(p.Brackets[i-1].From) <= 0 {
			return malformed("brackets", ReasonNotAscending)
		}
		if b.VoteEpochs == 0 || b.RollbackEpochs == 0 || len(b.Quorums) == 0 {
			return malformed("brackets", ReasonOutOfRange)
		}
		if r := b.validate("brackets"); r != nil {
			return r
		}
	}
	return nil
}

// validate does the checks that brackets and proposals share.
func (t Terms) validate(field string) *Refusal {
	if t.VoteEpochs > MaxWindowEpochs || t.TimelockEpochs > MaxWindowEpochs || t.RollbackEpochs > MaxWindowEpochs {
		return malformed(field, ReasonOutOfRange)
	}
	if len(t.Quorums) > MaxQuorums {
		return malformed(field, ReasonOutOfRange)
	}
	for i, f := range t.Quorums {
		if !ValidID(f.House) {
			return malformed(field, ReasonMalformedID)
		}
		if i > 0 && f.House <= t.Quorums[i-1].House {
			return malformed(field, ReasonNotAscending)
		}
		if f.Ppm < minQuorumPpm || f.Ppm > million {
			return malformed(field, ReasonOutOfRange)
		}
	}
	return nil
}

// bracket returns the minimum terms for an amount.
func (p Params) bracket(amount Amount) Terms {
	at := p.Brackets[0]
	for _, b := range p.Brackets[1:] {
		if b.From.Cmp(amount) <= 0 {
			at = b
		}
	}
	return at.Terms
}

// checkAgainst refuses terms that are weaker than the bracket's, and names the
// first such window or house. Zero windows and missing houses inherit the bracket's
// terms.
func (t Terms) checkAgainst(least Terms) *Refusal {
	for _, w := range [...]struct {
		name        string
		asked, most uint64
	}{
		{"vote_window_epochs", t.VoteEpochs, least.VoteEpochs},
		{"timelock_epochs", t.TimelockEpochs, least.TimelockEpochs},
		{"rollback_window_epochs", t.RollbackEpochs, least.RollbackEpochs},
	} {
		if w.asked != 0 && w.asked < w.most {
			return refuse(LimitExceeded, Field{"limit", w.name}, Field{"min", u64(w.most)})
		}
	}
	for _, f := range t.Quorums {
		if least := least.quorumOf(f.House); f.Ppm < least {
			return refuse(LimitExceeded, Field{"limit", "quorum_ppm"}, Field{"house", f.House}, Field{"min", u64(uint64(least))})
		}
	}
	return nil
}

func (t Terms) quorumOf(house string) uint32 {
	for _, f := range t.Quorums {
		if f.House == house {
			return f.Ppm
		}
	}
	return 0
}

// stricterOf combines both terms and takes the stricter value of each.
func (t Terms) stricterOf(least Terms) Terms {
	out := Terms{
		VoteEpochs:     max(t.VoteEpochs, least.VoteEpochs),
		TimelockEpochs: max(t.TimelockEpochs, least.TimelockEpochs),
		RollbackEpochs: max(t.RollbackEpochs, least.RollbackEpochs),
	}
	a, b := t.Quorums, least.Quorums
	for len(a) > 0 || len(b) > 0 {
		switch {
		case len(b) == 0 || len(a) > 0 && a[0].House < b[0].House:
			out.Quorums, a = append(out.Quorums, a[0]), a[1:]
		case len(a) == 0 || b[0].House < a[0].House:
			out.Quorums, b = append(out.Quorums, b[0]), b[1:]
		default:
			out.Quorums = append(out.Quorums, Quorum{a[0].House, max(a[0].Ppm, b[0].Ppm)})
			a, b = a[1:], b[1:]
		}
	}
	return out.synced()
}

// exceeds reports whether v is above the limit. A limit of zero means none.
func exceeds(v, limit uint128.Uint128) bool { return !limit.IsZero() && v.Cmp(limit) > 0 }

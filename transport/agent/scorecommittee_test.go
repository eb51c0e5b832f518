package agent

import (
	"slices"
	"testing"

	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/internal/testrun/curves"
	"github.com/tallyvault/tallyvault/oracle"
)

// loseLog restarts an agent without its decisions, just after a jump and in the middle of a freeze.
func (tr *trial) loseLog() {
	tr.when(noon+1, func(b *board) {
		b.players[0].log = nil
		b.restart(0)
	})
}

// troubles are faults of a committee. With a blind one, a quorum misses readings or disagrees on them.
// That time is judged like silence, so false energy in it may be paid, or be excluded with the true energy around it.
var troubles = []struct {
	name  string
	blind bool
	apply func(tr *trial)
}{
	{"one down, restarts", false, func(tr *trial) {
		tr.down(0, end, 2)
		for i, step := range []int{1, noon + 1, noon + 11, noon + 30} {
			tr.when(step, func(b *board) { b.restart(i % 2) })
		}
	}},
	{"one down, backlogs", false, func(tr *trial) { tr.down(0, end, 2); tr.sendEvery = day }},
	{"one lost log", false, (*trial).loseLog},
	{"one other policy", false, func(tr *trial) {
		tr.when(0, func(b *board) { b.useRule(Rule{MaxDeltaPerHour: limitOf(2000)}, 0) })
	}},
	{"unequal weights, the lightest accepts all", false, func(tr *trial) {
		tr.weights = [3]uint64{1, 4, 5}
		tr.when(0, func(b *board) { b.useRule(Rule{}, 0) })
	}},
	{"slow", true, func(tr *trial) { tr.slow = true }},
	{"down in turns", true, func(tr *trial) {
		tr.each(func(b *board, step int) {
			for i, p := range b.players {
				p.down = step < 5*day && step/25%3 == i
			}
		})
	}},
	{"two down for 6 h", true, func(tr *trial) { tr.down(noon+1, noon+6*hour, 0, 1) }},
	{"one down for 3 days, one lost log", true, func(tr *trial) { tr.down(noon-6*hour, noon+66*hour, 2); tr.loseLog() }},
}

// No trouble costs an honest meter more than 1 %.
func TestScoreCommittees(t *testing.T) {
	traits := slices.Concat(honestTraits, falseTraits)
	if !testrun.Full() {
		chosen := []string{"frozen 5 h", "hourly updates", "export limit", "jump", "stuck a day", "reference, +10 %"}
		traits = slices.DeleteFunc(traits, func(x trait) bool { return !slices.Contains(chosen, x.name) })
	}
	eachSource(t, func(t *testing.T, all map[string]curves.Curve) {
		all = testrun.Size(map[string]curves.Curve{"summer": all["summer"]}, all)
		for _, trouble := range troubles {
			t.Run(trouble.name, func(t *testing.T) {
				trials, overpaid := 0, 0
				eachTrial(t, all, traits, func(t *testing.T, tr *trial, want bounds) {
					trouble.apply(tr)
					b := tr.play(t)
					want = bounds{want.least - tr.Total()/100, want.most + tr.Total()/100}
					if trials++; b.paid() > want.most {
						overpaid++
					}
					if trouble.blind && !tr.honest {
						want = bounds{want.least - tr.Total()/20, max(want.most, tr.Shown[len(tr.Shown)-1])}
					}
					want.check(t, b)
				})
				t.Logf("%d trials, %d paid over 1 %% too much", trials, overpaid)
				if overpaid > max(1, trials/7) {
					t.Error("that is more than a seventh")
				}
			})
		}
	})
}

// verify lets oracles exclude the third day as a verifier does.
func (tr *trial) verify(oracles ...int) bounds {
	tr.when(2*day+1, func(b *board) { b.useRule(Rule{Exclude: oracle.ExcludedNotWorking}, oracles...) })
	tr.when(3*day+1, func(b *board) { b.useRule(tr.rule, oracles...) })
	struck := tr.True[3*day] - tr.True[2*day]
	return tr.off(struck, -struck)
}

// win restores the units that a settlement excluded.
func (tr *trial) win(step int) {
	tr.when(step+8, func(b *board) {
		b.dispute(step, "sun", oracle.WronglyExcluded, func(s oracle.Settlement) uint64 { return s.Delta + s.ExcludedAfter - s.ExcludedBefore })
	})
}

// refund adds 300 false Wh at noon until a step, and takes them back by a dispute.
func (tr *trial) refund(reason string, until int) {
	tr.Add(noon, until, 300)
	tr.when(noon+8, func(b *board) {
		b.dispute(noon, "city", reason, func(s oracle.Settlement) uint64 { return s.Delta - 300 })
	})
}

var decisionsOfOthers = []trait{
	{"verifiers exclude a day", "summer", func(tr *trial) bounds { return tr.verify(0, 1, 2) }},
	{"a needed verifier excludes a day", "summer", func(tr *trial) bounds {
		tr.market.QuorumThresholdPpm = 1_000_000
		return tr.verify(2)
	}},
	{"a jump is won by dispute", "summer", func(tr *trial) bounds {
		tr.Add(noon, end, 18_000)
		tr.win(noon)
		return tr.off(-18_000, 18_000)
	}},
	{"a long outage is won by dispute", "mill", func(tr *trial) bounds {
		tr.Silence(noon, noon+12*day)
		tr.win(noon + 12*day)
		return tr.all()
	}},
	{"not_owed", "summer", func(tr *trial) bounds { tr.refund(oracle.NotOwed, end); return tr.all() }},
	{"false_reading, corrected", "summer", func(tr *trial) bounds { tr.refund(oracle.FalseReading, noon+8); return tr.all() }},
	{"false_reading, kept", "summer", func(tr *trial) bounds { tr.refund(oracle.FalseReading, end); return tr.off(-300, 300) }},
	{"a jump, then an exchange", "summer", func(tr *trial) bounds {
		want := tr.jump(noon, 18_000)
		tr.Show(noon+day+1, end, func(i int) float64 { return tr.True[i] - tr.True[noon+day] - firstWh })
		tr.when(noon+day+8, func(b *board) {
			_, ref := b.rules.RebaseMeter(b.clock, "m", 0, tr.timeOf(noon+day), oracle.RebaseSwap)
			b.must(ref)
		})
		return want
	}},
	{"a jump below a ceiling that is lifted", "summer", func(tr *trial) bounds {
		for i, cents := range []uint64{1000, 100_000} {
			tr.when(i*5*day, func(b *board) {
				b.must(b.rules.SetAgreement(b.clock, oracle.Agreement{
					Payer: "city", Provider: "sun", Version: uint64(i + 1), Lines: []oracle.Line{{Market: "energy", From: tr.start}},
					Ceilings: []oracle.Ceiling{{Limited: true, Amount: oracle.Amount{Lo: cents}}},
				}))
			})
		}
		return tr.jump(noon, 18_000)
	}},
	{"hold is removed after four days", "summer", func(tr *trial) bounds {
		tr.Deliver(func(wh float64) float64 { return min(wh, 300) })
		tr.rule.MaxRegisterStep = limitOf(400)
		free := tr.rule
		tr.rule.RepeatedDeltas = &RepeatedDeltas{Readings: 16, Tolerance: 1, Hold: true}
		tr.when(4*day, func(b *board) {
			bounds{0, tr.True[day]}.check(b.t, b)
			b.useRule(free, 0, 1, 2)
		})
		return tr.all()
	}},
	{"hold does not stop a meter with jitter", "summer", func(tr *trial) bounds {
		tr.Deliver(func(wh float64) float64 { return min(wh, 300) })
		tr.jitterMs, tr.rule.RepeatedDeltas.Hold = 400, true
		return tr.all()
	}},
	{"agents a day late, with a start", "summer", func(tr *trial) bounds {
		tr.down(0, day, 0, 1, 2)
		tr.Silence(0, 1)
		tr.when(0, func(b *board) {
			b.must(b.rules.SetMeter(b.clock, oracle.MeterChange{ID: "m", Start: new(uint64(firstWh)), CountsFrom: &tr.start}))
		})
		return tr.all()
	}},
	{"agents a day late, the first reading is sent again", "summer", func(tr *trial) bounds {
		tr.down(0, day, 0, 1)
		tr.each(func(b *board, step int) {
			if step > 0 && !b.meter().HasBase {
				b.submit(b.sent[0]) // refused while the last copy is open
			}
		})
		return tr.all()
	}},
}

// The agents keep the decisions of verifiers, disputes and admins, and nothing is paid twice.
func TestScoreDecisionsOfOthers(t *testing.T) {
	eachTrial(t, curves.Generated(1), decisionsOfOthers, func(t *testing.T, tr *trial, want bounds) { want.check(t, tr.play(t)) })
}

// Package governor evaluates from the journal whether the figures of a market are steady.
//
// Each epoch gives a [Sample] for each market and for all markets together. At the end of each epoch, [Evaluate]
// compares three of its figures in a week with the week before: the price of a unit, the providers' part of it, and
// the share of readings that the oracles accepted. A market becomes steady after some epochs in a row without a change
// beyond the tolerance, and stops being steady after some with one. Each judgement has its reasons.
//
// The volume is only shown: clouds change that of solar roofs by more than the tolerance in most weeks. For the same reason
// each interval has the same weight in the mean price, however many units it has. A price that a series sets
// is only shown too, from the first week that the series reaches.
//
// A week has the measurements of its hours, whenever they were settled, and ends two days before the epoch does. By
// then a market that settles once a day has settled them, so its mode changes no figure. Where readings come in
// monthly claims, [CompareMonths] judges instead.
//
// The governor only advises. In an epoch, it reads the earlier settlements, and the replicated times at which the epochs
// began. So all nodes give equal answers at any time, and no rule of the state depends on them. Admins decide: they set
// the stage of a market.
//
// A settlement counts with the capacity and interval that its meter has when the node indexes it. So after admins have
// changed those, a node that makes its index again can show other figures for the time before.
package governor

// Package governor evaluates from the journal whether the figures of a market are steady.
//
// Each epoch gives a [Sample] for each market and for all markets together: the used part of the meters'
// capacity, the providers' part of the price, the number of settled intervals, their price, and the treasury's
// fees. At the end of each epoch, [Evaluate] compares a week with the week before. A market becomes steady after
// some epochs in a row without a change beyond the tolerance, and stops being steady after some with one. Each
// judgement has its reasons.
//
// A week evens out nights, weekends and most of the weather. It has the measurements of its hours, whenever they
// were settled, and ends two days before the epoch does. By then a market that settles once a day has settled
// them, so its mode changes no figure.
//
// The governor only advises. In an epoch, it reads the earlier settlements, and the replicated times at which the epochs
// began. So all nodes give equal answers at any time, and no rule of the state depends on them. Admins decide: they set
// the stage of a market.
//
// A settlement counts with the capacity and interval that its meter has when the node indexes it. So after admins have
// changed those, a node that makes its index again can show other figures for the time before.
package governor

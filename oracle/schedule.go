package oracle

import (
	"cmp"
	"slices"
)

// MaxScheduled bounds the scheduled rows of one market.
const MaxScheduled = 16

// RollbackEpochs is the number of epochs for which the newest change of a market can be
// rolled back.
const RollbackEpochs = 24

// ScheduleMarket replaces a market's row from a future epoch on. It also replaces a
// row that is already scheduled for the same epoch: the last decision before the
// epoch counts. The asset is fixed, since the meters' payers hold it.
//
// From rules 2 on, activation epoch 0 means from the beginning: see [State.HasCredited].
func (s *State) ScheduleMarket(m Market, activationEpoch, epoch uint64) *Refusal {
	if r := m.Validate(); r != nil {
		return r
	}
	b := s.book(m.ID)
	if b == nil {
		return notFound(KindMarket, m.ID)
	}
	if m.Asset != b.row.Asset {
		return refuse(InvalidTransition, Field{"reason", ReasonFixed}, Field{"current", b.row.Asset}, Field{"allowed", b.row.Asset})
	}
	if activationEpoch == 0 && s.rules2 {
		return b.replaceFromStart(m)
	}
	if activationEpoch <= epoch {
		return refuse(InvalidTransition, Field{"reason", ReasonNotInTheFuture},
			Field{"current", u64(epoch)}, Field{"activation_epoch", u64(activationEpoch)})
	}
	i, planned := b.findScheduled(activationEpoch)
	if !planned && len(b.scheduled) >= MaxScheduled {
		return limitExceeded(LimitScheduled, MaxScheduled)
	}
	rows := slices.Clone(b.scheduled)
	if planned {
		rows[i].row = m
	} else {
		rows = slices.Insert(rows, i, scheduled{activationEpoch, m})
	}
	b.scheduled = rows
	return nil
}

// HasCredited reports whether a market has credited a reading. Until then its row can be replaced from the beginning.
func (s *State) HasCredited(market string) bool { return s.bookOrEmpty(market).hasCredited() }

// LiveSince returns the end of a market's last rehearsal in unix ms, or 0. Readings that begin before it move no money.
func (s *State) LiveSince(market string) int64 { return s.bookOrEmpty(market).liveSince }

func (b *book) hasCredited() bool { return b.lastSettlement > 0 || b.credited.Len() > 0 }

// replaceFromStart replaces the row and its history, as if the market had begun with it. Scheduled rows stay.
func (b *book) replaceFromStart(m Market) *Refusal {
	if b.hasCredited() {
		return refuse(InvalidTransition, Field{"reason", ReasonCredited}, Field{"market", m.ID})
	}
	b.row, b.since, b.previous, b.liveSince = m, 0, nil, 0
	b.prices = []priceSince{{unitPrice: m.UnitPrice, feeBps: m.FeeBps}}
	return nil
}

// findScheduled returns the position of the row for an epoch among the scheduled ones.
func (b *book) findScheduled(epoch uint64) (int, bool) {
	return slices.BinarySearchFunc(b.scheduled, epoch, func(s scheduled, epoch uint64) int { return cmp.Compare(s.epoch, epoch) })
}

// RollBackMarket undoes the change that was scheduled for the activation epoch. A change that
// is not valid yet is cancelled. If it is the newest valid one, the row before it returns with
// the next epoch, unless another change is planned for that. What closed meanwhile stays as it is. The result is the epoch from which the
// market is as it was before the change.
func (s *State) RollBackMarket(market string, activationEpoch, epoch uint64) (uint64, *Refusal) {
	b := s.book(market)
	if b == nil {
		return 0, notFound(KindMarket, market)
	}
	if i, planned := b.findScheduled(activationEpoch); planned {
		b.scheduled = slices.Delete(slices.Clone(b.scheduled), i, i+1)
		return epoch, nil
	}
	if b.previous == nil || activationEpoch != b.since {
		return 0, refuse(InvalidTransition, Field{"reason", ReasonNotNewest},
			Field{"current", u64(b.since)}, Field{"activation_epoch", u64(activationEpoch)})
	}
	if last := b.since + RollbackEpochs; epoch > last {
		return 0, refuse(InvalidTransition, Field{"reason", ReasonWindowOver}, Field{"current", u64(epoch)}, Field{"last_epoch", u64(last)})
	}
	if _, planned := b.findScheduled(epoch + 1); planned {
		return 0, refuse(InvalidTransition, Field{"reason", ReasonPlanned}, Field{"current", u64(epoch)}, Field{"activation_epoch", u64(epoch + 1)})
	}
	return epoch + 1, s.ScheduleMarket(*b.previous, epoch+1, epoch)
}

// BeginEpoch applies the market rows that are due at the epoch. Then it freezes a
// new electorate in every market whose weights or threshold changed.
func (s *State) BeginEpoch(c Clock, epoch uint64) {
	for _, b := range s.books {
		due := 0
		for due < len(b.scheduled) && b.scheduled[due].epoch <= epoch {
			before := b.row
			b.row, b.previous, b.since = b.scheduled[due].row, &before, b.scheduled[due].epoch
			if before.Stage == StageRehearsal && b.row.Stage == StageLive {
				b.liveSince = c.Now
			}
			due++
		}
		b.scheduled = b.scheduled[due:]
		b.addPrice(c.Now)
		b.freeze(epoch)
	}
}

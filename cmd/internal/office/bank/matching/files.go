package matching

import (
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/transport/api"
)

// withoutManual returns the payouts of a command that its SEPA file has. If it can have none, their ID is that of a list.
func withoutManual(command []*Record) []*Record {
	file := slices.DeleteFunc(slices.Clone(command), func(p *Record) bool {
		w := api.Withdrawal{Account: p.Account, Payee: p.Payee, Amount: new(big.Int).Abs(p.Amount).String()}
		return payouts.IsClaim(p.Reference) && payouts.SEPAProblem(w) != ""
	})
	if len(file) == 0 {
		return command
	}
	return file
}

// payoutsOfFile returns the payouts of the file that the bank names on a day, or nil. The index lacks a file that
// another computer wrote for a selection of transfers, but its ID proves them.
func (m *matcher) payoutsOfFile(id string, day time.Time) []*Record {
	if file := m.payoutIndex.files[bare(id)]; file != nil {
		return withoutManual(file)
	}
	recent := slices.DeleteFunc(slices.Clone(m.payouts), func(p *Record) bool {
		return !payouts.IsReference(p.Reference) || !p.underWay() && p.At.Before(day.Add(-nearby))
	})
	slices.SortFunc(recent, func(a, b *Record) int { return m.Pairs.Compare(a.Reference, b.Reference) })
	sources := [][]*Record{recent} // named claims can be of several commands
	for _, command := range words.GroupBy(recent, m.fileOf) {
		file := withoutManual(command)
		sources = append(sources, file, slices.DeleteFunc(slices.Clone(file), m.isUnpaid))
	}
	for _, source := range slices.CompactFunc(sources, slices.Equal) {
		found := payouts.FindFile(strings.ToUpper(id), words.Each(source, func(p *Record) string { return p.Reference }))
		if found != nil {
			return slices.DeleteFunc(source, func(p *Record) bool { return !slices.Contains(found, strings.ToUpper(p.Reference)) })
		}
	}
	return nil
}

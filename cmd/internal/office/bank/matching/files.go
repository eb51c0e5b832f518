package matching

import (
	"math/big"
	"slices"
	"strings"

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

// payoutsOfFile returns the payouts of the file that the bank names, or nil. The index lacks some files with a part of a
// command. Their ID proves the usual parts: one transfer, or all that have not failed.
func (m *matcher) payoutsOfFile(id string) []*Record {
	if file := m.payoutIndex.files[bare(id)]; file != nil || len(id) < payouts.ShortField {
		return withoutManual(file)
	}
	for _, command := range m.payoutIndex.files {
		rest := slices.DeleteFunc(slices.Clone(withoutManual(command)), func(p *Record) bool { return !p.Booked() && !p.underWay() })
		slices.SortFunc(rest, func(a, b *Record) int { return m.Pairs.Compare(a.Reference, b.Reference) })
		for _, part := range append(slices.Collect(slices.Chunk(command, 1)), rest) {
			references := words.Each(part, func(p *Record) string { return p.Reference })
			if strings.HasPrefix(payouts.FileID(references), strings.ToUpper(id)) {
				return part
			}
		}
	}
	return nil
}

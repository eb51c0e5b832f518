package brief

import (
	"fmt"
	"math/big"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/treasury"
)

// statement describes the commands of one bank account as one statement, since only their size divides them. Each line
// has a row, and none is folded.
func (w Writer) statement(parts []*fsm.RecordStatement) item {
	money := w.Words.ClusterMoney()
	it := item{
		plural: "Record the statements of %s bank accounts",
		lead:   "Compare each line with the bank's statement.",
		facts: facts("Bank account", text(parts[0].BankAccount),
			"Opening", words.BankBalance(money, parts[0].Opening), "Closing", words.BankBalance(money, parts[len(parts)-1].Closing)),
	}
	var in, out big.Int
	count := uint64(0)
	for _, b := range parts {
		for _, n := range words.StatementLines(b) {
			count++
			switch {
			case n.State == treasury.LineVoid:
			case n.Credit:
				in.Add(&in, n.Amount.Big())
			default:
				out.Add(&out, n.Amount.Big())
			}
			row := words.RevisedLine(money, n) + "\n" + strings.Join(words.LineEffects(money, n), "\n")
			it.facts = append(it.facts, facts(fmt.Sprintf("%d.", count), row)...)
		}
	}
	it.headline = fmt.Sprintf("Record %s of the bank: %s in, %s out", phrase.Count(count, "line"), money.Amount(in.String()), money.Amount(out.String()))
	if count == 0 {
		it.headline = "Record a statement of the bank without new lines"
	}
	return it
}

func take(b *fsm.TakeTransfers) item {
	it := item{
		headline: "Take " + phrase.Count(uint64(len(b.References)), "transfer") + " to the bank",
		plural:   "Take %s documents to the bank", lead: "No other admin gets them for a file or a list.",
		facts: facts("Document", text(b.Document), "References", strings.Join(words.Each(b.References, text), ", ")),
	}
	if b.Replaces != nil {
		it.headline = "Take over " + phrase.Count(uint64(len(b.References)), "transfer") + " from " + name(b.Replaces.By)
		it.lead = "Sign only if the bank never got the earlier document. Otherwise they are paid twice."
		it.facts = append(it.facts, facts("Replaces", text(b.Replaces.Document))...)
	}
	return it
}

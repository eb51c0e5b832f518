package treasury

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/bankname"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

// pendingPayouts are the bank transfers that somebody must make or confirm.
type pendingPayouts struct {
	Ready []payouts.Transfer `json:"ready"`
	Apart []payouts.Transfer `json:"apart"`
	Files []payoutFile       `json:"files"` // without an answer of the bank

	bank     payouts.Bank
	recorded []api.Withdrawal // the transfers of the files
}

// payoutFile has the recorded transfers of one file for the bank, or those that were made by hand.
type payoutFile struct {
	ID        string `json:"id,omitempty"`
	Transfers int    `json:"transfers"`
	Amount    string `json:"amount"`
	Since     int64  `json:"since"`
}

// ReadBank reads the books and the flags that a plan of transfers needs.
func ReadBank(ctx context.Context, c *cli.Context, node *client.Client) (bank payouts.Bank, err error) {
	money, err := shell.ClusterMoney(ctx, c, node)
	if err != nil {
		return bank, err
	}
	bank.Retry, bank.NoAddress = c.Bool("retry"), c.String("holder-address") == ""
	bank.ByHand = c.Bool("by-hand") || !bankname.Euros(money) && c.String("format") != formatSEPA
	if bank.Own, err = ownIBAN(c); err != nil {
		return bank, err
	}
	bank.Books, err = review.ReadBooks(ctx, node, money, nil)
	return bank, err
}

func readPayouts(c *cli.Context) (p pendingPayouts, err error) {
	ctx, node, done, err := shell.Connect(c)
	if err != nil {
		return p, err
	}
	defer done()
	if p.bank, err = ReadBank(ctx, c, node); err != nil {
		return p, err
	}
	var candidates, recorded []api.Withdrawal
	for _, id := range slices.Sorted(maps.Keys(p.bank.Open)) {
		if w := p.bank.Open[id]; w.State == treasury.Requested.String() || w.State == treasury.Failed.String() {
			candidates = append(candidates, w)
		} else {
			recorded = append(recorded, w)
		}
	}
	p.Ready, p.Apart = payouts.Plan(candidates, p.bank)
	var ofClaims map[string]string
	if slices.ContainsFunc(recorded, func(w api.Withdrawal) bool { return payouts.IsClaim(w.Reference) }) {
		_, ofClaims, err = readClaimFiles(ctx, node)
		ofClaims = withWrittenFiles(c, ofClaims)
	}
	p.addFiles(recorded, ofClaims)
	p.recorded = recorded
	if client.IsCode(err, string(fsm.Unauthorized)) { // an owner sees her transfers without their files
		return p, nil
	}
	return p, err
}

// addFiles groups recorded transfers by their file, the newest first.
func (p *pendingPayouts) addFiles(list []api.Withdrawal, ofClaims map[string]string) {
	for _, w := range list {
		id := cmp.Or(bankname.FileOf(w.Reference), payouts.TakenFile(w), ofClaims[payouts.Normal(w.Reference)])
		i := slices.IndexFunc(p.Files, func(f payoutFile) bool { return f.ID == id })
		if i < 0 {
			i = len(p.Files)
			p.Files = append(p.Files, payoutFile{ID: id, Since: w.Changed.At})
		}
		f := &p.Files[i]
		f.Transfers, f.Amount, f.Since = f.Transfers+1, decimal.MustSum(f.Amount, w.Amount).String(), min(f.Since, w.Changed.At)
	}
	slices.SortFunc(p.Files, func(a, b payoutFile) int { return cmp.Or(cmp.Compare(b.Since, a.Since), strings.Compare(b.ID, a.ID)) })
}

func (p pendingPayouts) rows() [][]string {
	rows := [][]string{{"Requested", "Name", "IBAN", "Amount", "Currency", "From", "Withdrawal", "Problem", "Address", "New address"}}
	for _, t := range slices.Concat(p.Ready, p.Apart) {
		w := t.Withdrawal
		rows = append(rows, []string{
			words.Time(w.Requested.At)[:len("2006-01-02")], t.To.Name, t.To.IBAN, p.bank.Money.Plain(w.Amount), p.bank.Money.Symbol,
			w.Account, w.ID, t.Problem, payouts.Address(w), shell.YesNo(w.NewAddress),
		})
	}
	return rows
}

// text writes the lists for people.
func (p pendingPayouts) text(width terminal.Width) string {
	var b strings.Builder
	switch {
	case len(p.Ready)+len(p.Apart) == 0:
		b.WriteString("No transfer to make.\n")
	case len(p.Ready) == 0:
		fmt.Fprintf(&b, "%s to make, but none is ready.\n", phrase.Count(uint64(len(p.Apart)), "transfer"))
	default:
		fmt.Fprintf(&b, "%s to make, %s in all.\n", phrase.Count(uint64(len(p.Ready)), "transfer"), p.bank.Money.Amount(payouts.Sum(p.Ready)))
		b.WriteString(p.table(width))
	}
	if len(p.Apart) > 0 {
		destination := "file for the bank"
		if p.bank.ByHand {
			destination = "list"
		}
		fmt.Fprintf(&b, "\nNot in the %s:\n", destination)
		apart := words.Table{Header: []string{"AMOUNT", "FROM", "ADDRESS", "WHY", "WITHDRAWAL"}, IDs: []string{"WITHDRAWAL"}, Prose: "WHY"}
		for _, t := range p.Apart {
			apart.Rows = append(apart.Rows, []string{p.bank.Money.Amount(t.Withdrawal.Amount), t.Withdrawal.Account, fmt.Sprintf("%+q", t.Withdrawal.Payee), t.Problem, t.Withdrawal.ID})
		}
		b.WriteString(apart.Fit(width))
		b.WriteString(strings.Join(p.advice(), "\n") + "\n")
	}
	if len(p.Files) > 0 {
		fmt.Fprintf(&b, "\nRecorded before, and without an answer of the bank (%s):\n", statementCommand(slices.ContainsFunc(p.recorded, showsTakes)))
		files := words.Table{Header: []string{"FILE", "TRANSFERS", "AMOUNT", "SINCE"}}
		for _, f := range p.Files {
			files.Rows = append(files.Rows, []string{cmp.Or(f.ID, "by hand"), fmt.Sprint(f.Transfers), p.bank.Money.Amount(f.Amount), words.Time(f.Since)})
		}
		b.WriteString(files.Fit(width))
	}
	return b.String()
}

// table shows the transfers that are ready. People pay to the address as it is, and a file to the IBAN in it.
func (p pendingPayouts) table(width terminal.Width) string {
	ready := words.Table{Header: []string{"AMOUNT", "TO", "IBAN", "FROM", ""}, Prose: "NOTE"}
	if width != terminal.None {
		ready.Header[4] = ready.Prose
	}
	for _, t := range p.Ready {
		to := t.To.Name
		if p.bank.ByHand {
			to = payouts.Address(t.Withdrawal)
		}
		w := t.Withdrawal
		marks := slices.DeleteFunc([]string{payouts.InvoiceMark(w), payouts.NewMark(w), p.bank.ClaimMark(w)}, func(mark string) bool { return mark == "" })
		ready.Rows = append(ready.Rows, []string{p.bank.Money.Amount(w.Amount), fmt.Sprintf("%q", to), cmp.Or(t.To.IBAN, "-"), w.Account, strings.Join(marks, "; ")})
	}
	return ready.Fit(width)
}

package treasury

import (
	"fmt"
	"math/big"
	"net/url"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/bank/payouts"
	"github.com/tallyvault/tallyvault/cmd/internal/bank/sheet"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/files/sepa"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

// pendingPayouts are the bank transfers that somebody must make or confirm.
type pendingPayouts struct {
	Ready []payouts.Transfer `json:"ready"`
	Apart []payouts.Transfer `json:"apart"`
	Files []payoutFile       `json:"files"` // without an answer of the bank

	money phrase.Money
}

// payoutFile has the recorded transfers of one file for the bank, or those that were made by hand.
type payoutFile struct {
	ID        string `json:"id,omitempty"`
	Transfers int    `json:"transfers"`
	Amount    string `json:"amount"`
	Since     int64  `json:"since"`
}

func readPayouts(c *cli.Context) (pendingPayouts, error) {
	var p pendingPayouts
	ctx, node, done, err := shell.Connect(c)
	if err != nil {
		return p, err
	}
	defer done()
	if p.money, err = shell.ClusterMoney(ctx, c, node); err != nil {
		return p, err
	}
	list, err := client.ReadAll(ctx, node, api.GetWithdrawals, url.Values{"state": {"requested,failed,sent,unknown"}})
	if err != nil {
		return p, fmt.Errorf("requesting the payouts: %w", err)
	}
	waits := func(w api.Withdrawal) bool {
		return w.State == treasury.Requested.String() || w.State == treasury.Failed.String()
	}
	p.addFiles(slices.DeleteFunc(slices.Clone(list), waits))
	bank := payouts.Bank{Money: p.money, Retry: c.Bool("retry")}
	if c.IsSet("iban") {
		own, err := sepa.FindRecipient(c.String("iban"))
		if err != nil {
			return p, shell.Usage("--iban: %v", err)
		}
		bank.Own = own.IBAN
	}
	p.Ready, p.Apart = payouts.Plan(slices.DeleteFunc(list, func(w api.Withdrawal) bool { return !waits(w) }), bank)
	return p, nil
}

// addFiles groups recorded transfers by their file, the newest first.
func (p *pendingPayouts) addFiles(list []api.Withdrawal) {
	sums := map[string]*big.Int{}
	for _, w := range list {
		id := payouts.FileOf(w.Reference)
		i := slices.IndexFunc(p.Files, func(f payoutFile) bool { return f.ID == id })
		if i < 0 {
			i, sums[id] = len(p.Files), new(big.Int)
			p.Files = append(p.Files, payoutFile{ID: id, Since: w.Changed.At})
		}
		amount, _ := new(big.Int).SetString(w.Amount, 10)
		f := &p.Files[i]
		f.Transfers, f.Amount, f.Since = f.Transfers+1, sums[id].Add(sums[id], amount).String(), min(f.Since, w.Changed.At)
	}
	slices.SortFunc(p.Files, func(a, b payoutFile) int { return strings.Compare(b.ID, a.ID) })
}

func (p pendingPayouts) rows() [][]string {
	rows := [][]string{{"Requested", "Name", "IBAN", "Amount", "Currency", "From", "Withdrawal", "Problem", "Address"}}
	for _, t := range slices.Concat(p.Ready, p.Apart) {
		w := t.Withdrawal
		rows = append(rows, []string{
			words.Time(w.Requested.At)[:len("2006-01-02")], sheet.Text(t.To.Name), t.To.IBAN, p.money.Plain(w.Amount), p.money.Symbol,
			w.Account, w.ID, t.Problem, sheet.Text(w.Payee),
		})
	}
	return rows
}

// text writes the lists for people.
func (p pendingPayouts) text() string {
	var b strings.Builder
	if len(p.Ready) == 0 {
		b.WriteString("No transfer to make.\n")
	} else {
		fmt.Fprintf(&b, "%s to make, %s in all.\n", phrase.Count(uint64(len(p.Ready)), "transfer"), p.money.Amount(sumOf(p.Ready)))
		b.WriteString(transferTable(p.money, p.Ready))
	}
	if len(p.Apart) > 0 {
		fmt.Fprintf(&b, "\nNot in the file for the bank:\n")
		rows := [][]string{{"AMOUNT", "FROM", "ADDRESS", "WHY", "WITHDRAWAL"}}
		for _, t := range p.Apart {
			rows = append(rows, []string{p.money.Amount(t.Withdrawal.Amount), t.Withdrawal.Account, fmt.Sprintf("%+q", t.Withdrawal.Payee), t.Problem, t.Withdrawal.ID})
		}
		b.WriteString(words.Columns(rows))
		b.WriteString("If the account is wrong, its owner cancels the withdrawal and requests another: tallyvault treasury cancel-withdrawal ID\n")
		b.WriteString("Make other transfers by hand, under a reference that you record before: tallyvault treasury payout ID --reference TEXT\n")
	}
	if len(p.Files) > 0 {
		b.WriteString("\nRecorded before, and without an answer of the bank (tallyvault treasury record-payout --camt FILE):\n")
		rows := [][]string{{"FILE", "TRANSFERS", "AMOUNT", "SINCE"}}
		for _, f := range p.Files {
			id := f.ID
			if id == "" {
				id = "by hand"
			}
			rows = append(rows, []string{id, fmt.Sprint(f.Transfers), p.money.Amount(f.Amount), words.Time(f.Since)})
		}
		b.WriteString(words.Columns(rows))
	}
	return b.String()
}

func transferTable(money phrase.Money, list []payouts.Transfer) string {
	rows := [][]string{{"AMOUNT", "TO", "IBAN", "FROM"}}
	for _, t := range list {
		rows = append(rows, []string{money.Amount(t.Withdrawal.Amount), fmt.Sprintf("%q", t.To.Name), t.To.IBAN, t.Withdrawal.Account})
	}
	return words.Columns(rows)
}

func sumOf(list []payouts.Transfer) string {
	sum := new(big.Int)
	for _, t := range list {
		sum.Add(sum, new(big.Int).SetUint64(t.Cents))
	}
	return sum.String()
}

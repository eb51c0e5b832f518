package accounting

import (
	"math/big"
	"slices"
	"strings"
	"testing"
	"time"

	"lukechampine.com/uint128"

	"github.com/tallyvault/tallyvault/cluster/audit"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

var euros = phrase.Money{Symbol: "EUR", Decimals: 2}

// large is 2^96-1, more than a float or 64 bits can hold exactly.
const large = "79228162514264337593543950335"

func head(kind, day string) fsm.ReceiptHead {
	at, err := time.Parse(time.DateOnly, day)
	if err != nil {
		panic(err)
	}
	return fsm.ReceiptHead{Kind: kind, Entry: 7, Height: 2, At: at.UnixMilli()}
}

func amount(minor uint64) fsm.Amount { return uint128.From64(minor) }

func deposited(day, account, amount, reference string) []byte {
	return strict.Encode(fsm.ThresholdReceipt{
		ReceiptHead: head(fsm.KindThreshold, day), Command: "deposit", Signers: []string{"ann", "ben"},
		Facts: []fsm.Field{{Name: "account", Value: account}, {Name: "asset", Value: treasury.Asset}, {Name: "amount", Value: amount}, {Name: "reference", Value: reference}},
	})
}

// paid returns the receipt of a step of a payment of 3.00 to a payee.
func paid(day string, step uint64, action, from, to string, legs ...fsm.ReceiptLeg) []byte {
	for i := range legs {
		legs[i].Amount = amount(300)
	}
	return strict.Encode(fsm.DisbursementReceipt{
		ReceiptHead: head(fsm.KindDisbursement, day), Step: step, Action: action, From: from, Status: to, Proposer: "ann", Title: `"Cable"; 2 | x`,
		Destination: "payee/acme", Asset: treasury.Asset, Amount: amount(300), Legs: legs,
	})
}

// autumn is a history of three months: deposits, a settlement with a fee, and a payment to a payee.
func autumn() [][]byte {
	withdrawal := func(day string, step uint64, action, state string, legs ...fsm.ReceiptLeg) []byte {
		return strict.Encode(fsm.WithdrawalReceipt{
			ReceiptHead: head(fsm.KindWithdrawal, day), Step: step, Action: action, State: state, Account: "payee/acme", Asset: treasury.Asset,
			Amount: amount(300), Payee: "AT61 1904", Reference: "=wire, 7", Legs: legs,
		})
	}
	return [][]byte{
		deposited("2026-09-02", "payer/city", "100000", "bank; 1 | x"),
		deposited("2026-09-30", "treasury", "50000", "bank 2"),
		strict.Encode(fsm.SettlementReceipt{
			ReceiptHead: head(fsm.KindSettlement, "2026-10-01"), Market: "energy", Settlement: 1, Status: fsm.StatusHeld, Meter: "roof", Provider: "sun_2.x", Payer: "city",
			ToRegister: 30, Delta: 30, UnitPrice: 100, Asset: treasury.Asset, Gross: amount(3000), FeeBps: 100, Fee: amount(30), Net: amount(2970),
		}),
		paid("2026-10-05", 1, "propose", "", "draft"),
		paid("2026-10-07", 2, "reserve", "draft", "timelocked", fsm.ReceiptLeg{From: "treasury", To: "treasury/reserved"}),
		strict.Encode(fsm.ReleaseReceipt{
			ReceiptHead: head(fsm.KindRelease, "2026-10-31"), Market: "energy", Settlement: 1, Provider: "sun_2.x", Asset: treasury.Asset, Net: amount(2970), Fee: amount(30),
		}),
		paid("2026-11-01", 3, "execute", "timelocked", "executed", fsm.ReceiptLeg{From: "treasury/reserved", To: "payee/acme/held"}),
		paid("2026-11-03", 4, "finalize", "executed", "finalized", fsm.ReceiptLeg{From: "payee/acme/held", To: "payee/acme"}, fsm.ReceiptLeg{From: "payee/acme", To: "leaving"}),
		withdrawal("2026-11-03", 1, "withdraw", "requested"),
		withdrawal("2026-11-04", 2, "payout", "sent"),
		withdrawal("2026-11-05", 3, "paid", "paid", fsm.ReceiptLeg{From: "leaving", To: "external/BLOCK", Amount: amount(300)}),
	}
}

// exportOf returns the export of a cluster with these receipts.
func exportOf(t *testing.T, day string, receipts ...[]byte) api.TreasuryExport {
	t.Helper()
	e := api.TreasuryExport{Cluster: "c1", Index: 9, Leaves: 100, Now: head("", day).At}
	totals := map[string]*sums{}
	ledger := audit.NewBooks()
	ledger.OnTransfer = func(from, to string, amount *big.Int) {
		sumsOf(totals, from).post(amount)
		sumsOf(totals, to).post(new(big.Int).Neg(amount))
	}
	for _, r := range receipts {
		_, body, err := fsm.ParseReceipt(r)
		if err == nil {
			err = ledger.Record(body)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	for id, s := range totals {
		e.Accounts = append(e.Accounts, api.Account{Account: id, Asset: treasury.Asset, Debits: s.debits.String(), Credits: s.credits.String()})
	}
	slices.SortFunc(e.Accounts, func(a, b api.Account) int { return strings.Compare(a.Account, b.Account) })
	return e
}

// add adds receipts from leaf 10 on.
func addAll(b *Books, receipts ...[]byte) error {
	for i, r := range receipts {
		if err := b.Add(uint64(i+10), r); err != nil {
			return err
		}
	}
	return b.Finish()
}

// booksOf returns the books of a month, or of all months.
func booksOf(t *testing.T, month string) *Books {
	t.Helper()
	var period Period
	if month != "" {
		var err error
		if period, err = Month(month); err != nil {
			t.Fatal(err)
		}
	}
	b, err := New(exportOf(t, "2026-12-24", autumn()...), euros, period)
	if err == nil {
		err = addAll(b, autumn()...)
	}
	if err != nil || !b.Complete() {
		t.Fatalf("complete %t, %v", b.Complete(), err)
	}
	return b
}

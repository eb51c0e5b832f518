package payouts

import (
	"errors"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/sepa"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/decimal"
)

// SEPA returns the file for the bank with recorded transfers. The bank pays them on the day of now.
func SEPA(id string, from sepa.Account, list []Transfer, now time.Time) ([]byte, error) {
	if len(list) == 0 {
		return nil, errors.New("a file for the bank needs a transfer")
	}
	made, err := TimeOf(id)
	if IsClaimFile(id) {
		made = time.UnixMilli(list[0].Withdrawal.Requested.At)
	} else if err != nil {
		return nil, err
	}
	file := sepa.File{ID: id, Made: made, On: now, From: from}
	for _, t := range list {
		file.Transfers = append(file.Transfers, t.order(t.Withdrawal.Reference))
	}
	return file.XML()
}

// Columns is the number of the columns in a list.
type Columns int

// The lists of claims end with the text. Those of withdrawals also have the account and the id.
const (
	OfClaims      Columns = 6
	OfWithdrawals Columns = 8
)

// AmountTitle is the title of the only column of a list that has numbers.
const AmountTitle = "Amount"

// List returns the list from which people make recorded transfers.
func List(list []Transfer, money phrase.Money, columns Columns) [][]string {
	rows := [][]string{[]string{"Reference", AmountTitle, "Currency", "Pay to", "IBAN", "Text", "From", "Withdrawal"}[:columns]}
	for _, t := range list {
		w := t.Withdrawal
		rows = append(rows, []string{w.Reference, money.Plain(w.Amount), money.Symbol, Address(w), t.To.IBAN, t.Text, w.Account, w.ID}[:columns])
	}
	return rows
}

// Sum returns the total of transfers, in minor units.
func Sum(list []Transfer) string {
	return decimal.MustSum(words.Each(list, func(t Transfer) string { return t.Withdrawal.Amount })...).String()
}

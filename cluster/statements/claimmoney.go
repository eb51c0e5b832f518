package statements

import (
	"encoding/binary"
	"errors"

	"lukechampine.com/uint128"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
)

// The kinds of rows in the bucket of claims that keep the results of [claim.Fold].
const (
	claimAccounts  = 'A' // provider
	claimMoney     = 'M' // pair, month
	claimTransfers = 'O' // provider, key of the transfer
)

// addToClaimMoney assigns the transfers of a receipt that concern a provider's available money.
func (w *Writer) addToClaimMoney(leaf uint64, body any, legs []fsm.ReceiptLeg) error {
	b := &claimBooks{Writer: w, leaf: leaf}
	err := claim.Fold(b, b, leaf, body, legs)
	return errors.Join(b.err, err)
}

func (b *claimBooks) Account(provider string) *claim.Account {
	return (*claim.Account)(keptClaim(b, pairKey(claimAccounts, provider), decodeClaimAccount))
}

func (b *claimBooks) Money(n claim.Name) *claim.Money {
	return (*claim.Money)(keptClaim(b, claimKey(claimMoney, n), decodeClaimMoney))
}

func (b *claimBooks) Transfer(provider, key string) *claim.Transfer {
	return (*claim.Transfer)(keptClaim(b, append(pairKey(claimTransfers, provider), key...), decodeClaimTransfer))
}

// ClaimAccount returns how the balance of a provider is divided.
func (r *Reader) ClaimAccount(provider string) (*claim.Account, error) {
	a, err := readClaimRow(r, pairKey(claimAccounts, provider), decodeClaimAccount)
	return (*claim.Account)(&a), err
}

// ClaimMoney returns where the released money of a claim is.
func (r *Reader) ClaimMoney(n claim.Name) (*claim.Money, error) {
	m, err := readClaimRow(r, claimKey(claimMoney, n), decodeClaimMoney)
	return (*claim.Money)(&m), err
}

// readClaimRow returns the zero value if there is no row.
func readClaimRow[T any](r *Reader, key []byte, decode func(key, value []byte) (T, error)) (row T, err error) {
	value, err := r.get(bucketClaims, key)
	if err != nil || value == nil {
		return row, err
	}
	return decode(key, value)
}

type (
	storedAccount  claim.Account
	storedMoney    claim.Money
	storedTransfer claim.Transfer
)

func (a *storedAccount) encode() []byte {
	out := appendAmount(nil, a.Other)
	out = appendList(out, a.Payable, appendName)
	out = appendList(out, a.Payers, appendText)
	return appendList(out, a.Open, appendTransfer)
}

func decodeClaimAccount(_, value []byte) (storedAccount, error) {
	d := decoderOf(value)
	a := storedAccount{Other: d.amount(), Payable: decodeList(d, d.name), Payers: decodeList(d, d.text), Open: decodeList(d, d.transfer)}
	return a, d.err
}

func (m *storedMoney) encode() []byte {
	out := appendAmount(nil, m.Payable)
	out = appendList(out, m.SetOffs, appendSetOff)
	out = appendList(out, m.Payments, appendPayment)
	out = appendAmount(out, m.Correcting)
	out = appendList(out, m.Borrowed, appendShare)
	return appendUints(out, m.LastTransfer)
}

func decodeClaimMoney(_, value []byte) (storedMoney, error) {
	d := decoderOf(value)
	m := storedMoney{
		Payable: d.amount(), SetOffs: decodeList(d, d.setOff), Payments: decodeList(d, d.payment),
		Correcting: d.amount(), Borrowed: decodeList(d, d.share), LastTransfer: d.uint(),
	}
	return m, d.err
}

func (t *storedTransfer) encode() []byte { return appendTransfer(nil, claim.Transfer(*t)) }

func decodeClaimTransfer(_, value []byte) (storedTransfer, error) {
	d := decoderOf(value)
	t := d.transfer()
	return storedTransfer(t), d.err
}

func appendList[T any](to []byte, list []T, appendOne func([]byte, T) []byte) []byte {
	to = binary.AppendUvarint(to, uint64(len(list)))
	for _, one := range list {
		to = appendOne(to, one)
	}
	return to
}

func decodeList[T any](d *decoder, one func() T) (list []T) {
	for left := d.uint(); left > 0 && d.err == nil; left-- {
		list = append(list, one())
	}
	return list
}

func appendAmount(to []byte, a fsm.Amount) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(to, a.Lo), a.Hi)
}

func (d *decoder) amount() fsm.Amount { return uint128.New(d.uint(), d.uint()) }

func (d *decoder) identity() (id fsm.Identity) {
	copy(id[:], d.bytes(uint64(len(id))))
	return id
}

func appendName(to []byte, n claim.Name) []byte {
	return binary.AppendUvarint(appendText(appendText(to, n.Payer), n.Provider), uint64(n.Month))
}

func (d *decoder) name() claim.Name {
	return claim.Name{Payer: d.text(), Provider: d.text(), Month: claim.Month(d.uint())}
}

func appendSetOff(to []byte, s claim.SetOff) []byte {
	return appendAmount(appendName(appendText(to, s.Kind), s.Claim), s.Amount)
}

func (d *decoder) setOff() claim.SetOff {
	return claim.SetOff{Cause: claim.Cause{Kind: d.text(), Claim: d.name()}, Amount: d.amount()}
}

func appendShare(to []byte, s claim.Share) []byte {
	return appendSetOff(appendName(to, s.From), claim.SetOff{Cause: s.Cause, Amount: s.Amount})
}

func (d *decoder) share() claim.Share {
	from := d.name()
	s := d.setOff()
	return claim.Share{From: from, Cause: s.Cause, Amount: s.Amount}
}

func appendTransfer(to []byte, t claim.Transfer) []byte {
	to = appendName(append(to, t.Withdrawal[:]...), t.Pays)
	return appendList(binary.AppendUvarint(to, uint64(t.Part)), t.Shares, appendShare)
}

func (d *decoder) transfer() claim.Transfer {
	return claim.Transfer{Withdrawal: d.identity(), Pays: d.name(), Part: int(d.uint()), Shares: decodeList(d, d.share)}
}

func appendPayment(to []byte, p claim.Payment) []byte {
	to = append(binary.AppendUvarint(to, uint64(p.Part)), p.Withdrawal[:]...)
	to = appendText(appendText(appendAmount(to, p.Amount), p.Reference), p.State)
	to = appendList(to, p.Failed, appendText)
	to = appendList(to, p.Deposits, appendReturn)
	return appendList(to, p.Reversals, appendReversal)
}

func (d *decoder) payment() claim.Payment {
	return claim.Payment{
		Part: int(d.uint()), Withdrawal: d.identity(), Amount: d.amount(), Reference: d.text(), State: d.text(),
		Failed: decodeList(d, d.text), Deposits: decodeList(d, d.returnDeposit), Reversals: decodeList(d, d.reversal),
	}
}

func appendReturn(to []byte, r claim.ReturnDeposit) []byte {
	return appendAmount(appendText(binary.AppendUvarint(to, r.Leaf), r.Reference), r.Amount)
}

func (d *decoder) returnDeposit() claim.ReturnDeposit {
	return claim.ReturnDeposit{Leaf: d.uint(), Reference: d.text(), Amount: d.amount()}
}

func appendReversal(to []byte, r claim.Reversal) []byte { return appendUints(to, r.Deposit, r.By) }

func (d *decoder) reversal() claim.Reversal { return claim.Reversal{Deposit: d.uint(), By: d.uint()} }

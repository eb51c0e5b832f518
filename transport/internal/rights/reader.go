package rights

import (
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

// A Reader has the rights with which a request reads. The server creates one from a token, and
// every function that returns records takes one. The zero Reader may read nothing.
//
// The rights follow from the key's role and from the state at the time of the read, so an
// oracle that loses its weight also loses its rights.
type Reader struct {
	Principal string // "" if the request has no token
	Role      string
	All       bool           // reads everything
	Key       envelope.KeyID // zero without a token
	Until     time.Time      // when the token ends; zero without one
}

// IsNobody reports whether the request has no token and records are not public.
func (r Reader) IsNobody() bool { return !r.All && r.Principal == "" }

// ReadsMarket reports whether the reader may read all records of a market: its meters,
// readings, settlements and attestations.
func (r Reader) ReadsMarket(v *fsm.View, market string) bool {
	if r.All || r.Role != genesis.RoleOracle {
		return r.All
	}
	mine := func(m oracle.Member) bool { return m.Oracle == r.Principal }
	// An oracle whose weight has just changed votes with the newest electorate until the
	// next epoch.
	newest, _ := v.Oracle().Electorate(market, 0)
	return slices.ContainsFunc(newest.Members, mine) || slices.ContainsFunc(v.Oracle().Weights(market), mine)
}

// Is reports whether the reader may read what belongs to a principal alone.
func (r Reader) Is(principal string) bool {
	return r.All || r.Principal != "" && r.Principal == principal
}

// ReadsDeal reports whether the reader may read a record between a provider and a payer of
// a market.
func (r Reader) ReadsDeal(v *fsm.View, market, provider, payer string) bool {
	return r.Is(provider) || r.Is(payer) || r.ReadsMarket(v, market)
}

// ReadsMeter reports whether the reader may read a meter, its readings and settlements.
func (r Reader) ReadsMeter(v *fsm.View, meter string) bool {
	m, known := v.Oracle().Meter(meter)
	return r.All || known && r.ReadsDeal(v, m.Market, m.Provider, m.Payer)
}

// ReadsAgreement reports whether the reader may read an agreement. An oracle of all its markets may, since it
// verifies the readings and sees its prices in the settlements.
func (r Reader) ReadsAgreement(v *fsm.View, a oracle.Agreement) bool {
	return r.Is(a.Payer) || r.Is(a.Provider) || len(a.Lines) > 0 && !slices.ContainsFunc(a.Lines, func(l oracle.Line) bool { return !r.ReadsMarket(v, l.Market) })
}

// ReadsDelayed reports whether the reader may read a command that waits for the admins' delay. The delay gives notice,
// so the affected owners and voters may.
func (r Reader) ReadsDelayed(v *fsm.View, c *fsm.Command) bool {
	switch b := c.Body().(type) {
	case *fsm.SetAccount:
		return r.Is(b.Principal)
	case *fsm.Debit:
		return r.ReadsAccount(treasury.AccountID(b.Account))
	case *fsm.Correct:
		return r.Is(b.Provider) || r.Is(b.Payer)
	}
	return r.ReadsTreasury(v)
}

// OwnAccounts returns the accounts that the reader may read without reading everything.
func (r Reader) OwnAccounts() []treasury.AccountID {
	switch r.Role {
	case genesis.RoleProvider:
		return []treasury.AccountID{treasury.Provider(r.Principal), treasury.ProviderHeld(r.Principal)}
	case genesis.RolePayer:
		return []treasury.AccountID{treasury.Payer(r.Principal)}
	}
	return nil
}

// ReadsAccount reports whether the reader may read an account of the ledger.
func (r Reader) ReadsAccount(id treasury.AccountID) bool {
	return r.All || slices.Contains(r.OwnAccounts(), id)
}

// ReadsTreasury reports whether the reader may read disbursements and the treasury's
// totals, as those who vote on them must.
func (r Reader) ReadsTreasury(v *fsm.View) bool {
	return r.All || r.Principal != "" && slices.ContainsFunc(v.Book().Houses(), func(h treasury.House) bool { return h.Weight(r.Principal) > 0 })
}

// Signed reports whether the reader may look up a command as its signer.
func (r Reader) Signed(v *fsm.View, c *fsm.Command) bool {
	return r.All || slices.ContainsFunc(c.KeyIDs, func(id fsm.KeyID) bool {
		key, known := v.Key(id)
		return known && r.Is(key.Principal)
	})
}

// ReadsCommand reports whether the reader may read the content of a command. An
// attestation covers many households, so its signer alone is not enough. The meters of a
// submit_readings may have several payers, so none of them reads the whole command.
func (r Reader) ReadsCommand(v *fsm.View, c *fsm.Command) bool {
	switch b := c.Body().(type) {
	case *fsm.Attest:
		return r.ReadsMarket(v, b.Market)
	case *fsm.AttestPrices:
		return r.Signed(v, c) || r.ReadsMarket(v, b.Market)
	case *fsm.SubmitReading:
		return r.Signed(v, c) || r.ReadsMeter(v, b.Meter)
	case *fsm.SubmitReadings:
		return r.Signed(v, c) || r.ReadsMarket(v, b.Market)
	}
	return r.Signed(v, c)
}

// Parts of the API that some keys may not read, as their refusals name them.
const (
	EverythingRead = "everything"
	TreasuryRead   = "treasury"
	MarketRead     = "market"
	TrialRead      = "trial"
)

// Refuse returns the answer to a key that may not read what a whole route shows.
func (r Reader) Refuse(what string) error {
	return &fsm.Refusal{Code: fsm.Unauthorized, Fields: []fsm.Field{
		{Name: "key", Value: r.Key.String()}, {Name: "role", Value: r.Role}, {Name: "may_not_read", Value: what},
	}}
}

package transport

import (
	"slices"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

// audience states who may call a route. The zero value is the strictest one, so a route
// that audiences does not list is open only to keys that read everything.
type audience int

const (
	// fullReaders are admins and auditors, who read everything.
	fullReaders audience = iota
	// keyHolders are all keys that may read. The handler returns only what the [Reader]
	// may read.
	keyHolders
	// publicParts is like keyHolders, but some parts need no token. A request without a
	// token has a Reader without rights.
	publicParts
	// everybody needs no token, because the route shows no records of anybody.
	everybody
)

// access is one row of audiences.
type access struct {
	audience
	readers string // who may read what, for the API's documents
}

const (
	readersOfMeters = "Providers and payers read what concerns their own meters, oracles the markets in which they have weight, admins and auditors everything."
	readersOfMoney  = "Providers and payers read their own, admins and auditors everything."
	readersOfVotes  = "Admins and auditors, and the members of the treasury's houses."
	anyKey          = "Every registered key."
)

// audiences lists, by operation, the routes that are open to more than full readers.
var audiences = map[string]access{
	"submit": {everybody, ""}, "submit-batch": {everybody, ""}, // the command's signature counts
	"disbursement-submit": {everybody, ""}, "disbursement-amend": {everybody, ""}, "disbursement-open": {everybody, ""},
	"disbursement-vote": {everybody, ""}, "disbursement-queue": {everybody, ""}, "disbursement-execute": {everybody, ""},
	"disbursement-rollback": {everybody, ""}, "disbursement-cancel": {everybody, ""}, "disbursement-veto": {everybody, ""},

	"nodes": {everybody, ""}, "checkpoint": {everybody, ""}, "policy": {everybody, ""}, "genesis": {everybody, ""}, "asset": {everybody, ""},
	"final-checkpoint": {everybody, ""}, "witnesses": {everybody, ""}, "add-checkpoint": {everybody, ""},
	"index": {everybody, ""}, "openapi": {everybody, ""}, "schemas": {everybody, ""}, "schema": {everybody, ""}, "reference": {everybody, ""},

	"outcome":       {keyHolders, "The signer of the command, admins and auditors. All others get the answer for an unknown command."},
	"receipt":       {publicParts, readersOfReceipts},
	"receipt-proof": {publicParts, readersOfReceipts},
	"receipt-list":  {publicParts, readersOfReceipts},
	"market-days":   {keyHolders, "The oracles of the market, admins and auditors."},
	"governor":      {keyHolders, "The oracles of each market, admins and auditors."},
	"session-link":  {keyHolders, anyKey},
	"reader":        {publicParts, "Everybody. The answer is about the caller."},
	"conditions":    {publicParts, "Without a token, only conditions of nodes and of the committee are shown. " + readersOfMeters + " Those who may read the treasury also see who paused payments, and why."},
	"events":        {publicParts, "Without a token, the stream contains only cuts, checkpoints and changes of the committee. " + readersOfMeters},
	"tile":          {publicParts, "Hashes are public; every receipt contains a secret salt, so nobody can guess its content from its hash. Entries require a key that reads everything."},

	"status": {keyHolders, anyKey}, "digest": {keyHolders, anyKey}, "markets": {keyHolders, anyKey}, "energy-summary": {keyHolders, "Every registered key. The figures of a market are shown to its oracles, admins and auditors."}, "market-history": {keyHolders, anyKey},
	"names":  {keyHolders, readersOfMeters},
	"meters": {keyHolders, readersOfMeters}, "readings": {keyHolders, readersOfMeters}, "rejected-readings": {keyHolders, readersOfMeters}, "reading": {keyHolders, readersOfMeters},
	"meter-readings": {keyHolders, readersOfMeters}, "meter-days": {keyHolders, readersOfMeters},
	"settlements": {keyHolders, readersOfMeters}, "settlement": {keyHolders, readersOfMeters}, "disputes": {keyHolders, readersOfMeters}, "dispute": {keyHolders, readersOfMeters}, "settled-readings": {keyHolders, readersOfMeters}, "explain": {keyHolders, readersOfMeters},
	"reputation": {keyHolders, "The provider itself, the payers of its meters, the oracles of its markets, admins and auditors."}, "oracle-record": {keyHolders, anyKey},
	"providers": {keyHolders, readersOfMoney}, "provider-service": {keyHolders, readersOfMoney}, "provider-position": {keyHolders, readersOfMoney}, "payer-position": {keyHolders, readersOfMoney}, "payers": {keyHolders, readersOfMoney},
	"statement": {keyHolders, readersOfMoney}, "statement-meters": {keyHolders, readersOfMoney}, "statement-readings": {keyHolders, readersOfMoney}, "accounts": {keyHolders, readersOfMoney},
	"withdrawals": {keyHolders, readersOfMoney}, "keys": {keyHolders, readersOfMoney}, "lanes": {keyHolders, readersOfMoney},

	"disbursements": {keyHolders, readersOfVotes}, "disbursement": {keyHolders, readersOfVotes}, "treasury-timeline": {keyHolders, readersOfVotes},
	"treasury-balance": {keyHolders, readersOfVotes}, "treasury-history": {keyHolders, readersOfVotes}, "treasury-course": {keyHolders, readersOfVotes},
	"treasury-summary": {keyHolders, readersOfVotes}, "treasury-rules": {keyHolders, readersOfVotes},
}

const readersOfReceipts = "Cuts and changes of the committee are public. " + readersOfMeters + " A command can be read by its signer. A leaf that the caller may not read gives the answer for a leaf that does not exist."

// declare adds to the description of a route who may read it.
func declare(op huma.Operation) huma.Operation {
	a := audiences[op.OperationID]
	if a.audience == fullReaders {
		a.readers = "Admins and auditors."
	}
	op.Security = map[audience][]map[string][]string{
		fullReaders: {{"token": {}}}, keyHolders: {{"token": {}}}, publicParts: {{}, {"token": {}}}, everybody: {{}},
	}[a.audience]
	if a.readers != "" {
		if op.Description != "" {
			op.Description += "\n\n"
		}
		op.Description += "Who may read: " + a.readers
	}
	return op
}

// A Reader has the rights with which a request reads. Only [Server.reader] creates one, and
// every function that returns records takes one. The zero Reader may read nothing.
//
// The rights follow from the key's role and from the state at the time of the read, so an
// oracle that loses its weight also loses its rights.
type Reader struct {
	principal string // "" if the request has no token
	role      string
	all       bool           // reads everything
	key       envelope.KeyID // zero without a token
	until     time.Time      // when the token ends; zero without one
}

// isNobody reports whether the request has no token and records are not public.
func (r Reader) isNobody() bool { return !r.all && r.principal == "" }

// readsMarket reports whether the reader may read all records of a market: its meters,
// readings, settlements and attestations.
func (r Reader) readsMarket(v *fsm.View, market string) bool {
	if r.all || r.role != genesis.RoleOracle {
		return r.all
	}
	mine := func(m oracle.Member) bool { return m.Oracle == r.principal }
	// An oracle whose weight has just changed votes with the newest electorate until the
	// next epoch.
	newest, _ := v.Oracle().Electorate(market, 0)
	return slices.ContainsFunc(newest.Members, mine) || slices.ContainsFunc(v.Oracle().Weights(market), mine)
}

// is reports whether the reader may read what belongs to a principal alone.
func (r Reader) is(principal string) bool {
	return r.all || r.principal != "" && r.principal == principal
}

// readsDeal reports whether the reader may read a record between a provider and a payer of
// a market.
func (r Reader) readsDeal(v *fsm.View, market, provider, payer string) bool {
	return r.is(provider) || r.is(payer) || r.readsMarket(v, market)
}

// readsMeter reports whether the reader may read a meter, its readings and settlements.
func (r Reader) readsMeter(v *fsm.View, meter string) bool {
	m, known := v.Oracle().Meter(meter)
	return r.all || known && r.readsDeal(v, m.Market, m.Provider, m.Payer)
}

// ownAccounts returns the accounts that the reader may read without reading everything.
func (r Reader) ownAccounts() []treasury.AccountID {
	switch r.role {
	case genesis.RoleProvider:
		return []treasury.AccountID{treasury.Provider(r.principal), treasury.ProviderHeld(r.principal)}
	case genesis.RolePayer:
		return []treasury.AccountID{treasury.Payer(r.principal)}
	}
	return nil
}

func (r Reader) readsAccount(id treasury.AccountID) bool {
	return r.all || slices.Contains(r.ownAccounts(), id)
}

// readsTreasury reports whether the reader may read disbursements and the treasury's
// totals, as those who vote on them must.
func (r Reader) readsTreasury(v *fsm.View) bool {
	return r.all || r.principal != "" && slices.ContainsFunc(v.Book().Houses(), func(h treasury.House) bool { return h.Weight(r.principal) > 0 })
}

// signed reports whether the reader may look up a command as its signer.
func (r Reader) signed(v *fsm.View, c *fsm.Command) bool {
	return r.all || slices.ContainsFunc(c.KeyIDs, func(id fsm.KeyID) bool {
		key, known := v.Key(id)
		return known && r.is(key.Principal)
	})
}

// readsCommand reports whether the reader may read the content of a command. An
// attestation covers many households, so its signer alone is not enough. The meters of a
// submit_readings may have several payers, so none of them reads the whole command.
func (r Reader) readsCommand(v *fsm.View, c *fsm.Command) bool {
	switch b := c.Body().(type) {
	case *fsm.Attest:
		return r.readsMarket(v, b.Market)
	case *fsm.SubmitReading:
		return r.signed(v, c) || r.readsMeter(v, b.Meter)
	case *fsm.SubmitReadings:
		return r.signed(v, c) || r.readsMarket(v, b.Market)
	}
	return r.signed(v, c)
}

// readsReceipt reports whether the reader may read a receipt. A kind without a case here
// needs a reader of everything.
func (srv *Server) readsReceipt(r Reader, v *fsm.View, body any) (bool, error) {
	if r.all {
		return true, nil
	}
	switch b := body.(type) {
	case *fsm.PolicyReceipt, *fsm.CutReceipt, *fsm.RulesReceipt:
		return true, nil
	case *fsm.SettlementReceipt:
		return r.readsDeal(v, b.Market, b.Provider, b.Payer), nil
	case *fsm.ReleaseReceipt:
		if r.role != genesis.RolePayer {
			return r.readsDeal(v, b.Market, b.Provider, ""), nil
		}
		settlement, err := srv.settlementReceipt(b.Market, b.Settlement) // names the payer
		return err == nil && r.is(settlement.Payer), err
	case *fsm.DisputeReceipt:
		return r.readsDeal(v, b.Market, b.Provider, b.Payer), nil
	case *fsm.FineReceipt:
		return r.is(b.Provider), nil
	case *fsm.ReadingReceipt:
		return r.readsMeter(v, b.Meter), nil
	case *fsm.EvidenceReceipt:
		return r.readsMarket(v, b.Market), nil
	case *fsm.WithdrawalReceipt:
		return r.readsAccount(treasury.AccountID(b.Account)), nil
	case *fsm.DisbursementReceipt, *fsm.PauseReceipt:
		return r.readsTreasury(v), nil
	case *fsm.ThresholdReceipt:
		// Every key reads the parameters of markets, and so their changes.
		return changesMarket(b) && !r.isNobody() || r.readsFacts(v, b.Facts), nil
	}
	return false, nil
}

// readsFacts reports whether the facts of a threshold command concern the reader's own
// account or meter, such as a deposit or a rebase, or the reader as a provider.
func (r Reader) readsFacts(v *fsm.View, facts []fsm.Field) bool {
	own := false
	for _, f := range facts {
		switch f.Name {
		case "account":
			own = r.readsAccount(treasury.AccountID(f.Value))
		case "meter":
			own = r.readsMeter(v, f.Value)
		case "provider":
			own = r.is(f.Value)
		default:
			continue
		}
		if !own {
			return false
		}
	}
	return own
}

// readsLeaf reports whether the reader may read a leaf of the journal.
func (srv *Server) readsLeaf(r Reader, v *fsm.View, leaf []byte) (bool, error) {
	if r.all || len(leaf) == 0 {
		return r.all, nil
	}
	switch leaf[0] {
	case fsm.LeafReceipt:
		_, body, err := fsm.ParseReceipt(leaf)
		if err != nil {
			return false, err
		}
		return srv.readsReceipt(r, v, body)
	case fsm.LeafCommand:
		c, err := fsm.ParseFrame(leaf[1:])
		return err == nil && r.readsCommand(v, c), err
	}
	return false, nil
}

// Parts of the API that some keys may not read, as their refusals name them.
const (
	everythingRead = "everything"
	treasuryRead   = "treasury"
)

// refuse returns the answer to a key that may not read what a whole route shows.
func (r Reader) refuse(what string) error {
	return problem(fsm.Unauthorized,
		fsm.Field{Name: "key", Value: r.key.String()}, fsm.Field{Name: "role", Value: r.role}, fsm.Field{Name: "may_not_read", Value: what})
}

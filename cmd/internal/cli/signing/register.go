package signing

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/meterdata/intake"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// Kinds of things that the cluster registers, beside the roles of principals. None is ever removed.
const (
	kindPrincipal = "principal" // with any role
	kindMarket    = "market"
	kindMeter     = "meter"
	kindReference = "reference" // of a deposit
)

// thing is something that a command names.
type thing struct{ kind, id string }

// mention is a thing in a command.
type mention struct {
	thing
	row   int  // in the command's list, from 1
	isNew bool // the command registers it
}

// mentions returns the things that a payload needs or registers.
func mentions(payload any) (list []mention) {
	needs := func(kind, id string, row int) { list = append(list, mention{thing{kind, id}, row, false}) }
	adds := func(kind, id string, row int) { list = append(list, mention{thing{kind, id}, row, true}) }
	account := func(id string) {
		if role, owner, _ := strings.Cut(id, "/"); role == genesis.RolePayer || role == genesis.RoleProvider {
			needs(role, owner, 0)
		}
	}
	switch b := payload.(type) {
	case *fsm.RegisterMeters:
		needs(kindMarket, b.Market, 0)
		for i, m := range b.Meters {
			needs(genesis.RoleProvider, m.Provider, i+1)
			needs(genesis.RolePayer, m.Payer, i+1)
			adds(kindMeter, m.Meter, i+1)
		}
	case *fsm.RebaseMeter:
		needs(kindMeter, b.Meter, 0)
	case *fsm.RegisterPrincipal:
		adds(kindPrincipal, b.Principal, 0)
	case *fsm.RegisterKey:
		needs(kindPrincipal, b.Principal, 0)
	case *fsm.SetDisplayName:
		if b.Kind == fsm.NamedPrincipal {
			needs(kindPrincipal, b.ID, 0)
		}
	case *fsm.SetHouse:
		for i, m := range b.Members {
			needs(kindPrincipal, m.Principal, i+1)
		}
	case *fsm.SetOracleWeight:
		needs(kindMarket, b.OracleWeight.Market, 0)
		needs(genesis.RoleOracle, b.Oracle, 0)
	case *fsm.SetProvider:
		needs(genesis.RoleProvider, b.Provider, 0)
	case *fsm.RollbackMarket:
		needs(kindMarket, b.Market, 0)
	case *fsm.Resolve:
		needs(kindMarket, b.Market, 0)
	case *fsm.Deposit:
		account(b.Account)
		adds(kindReference, b.Reference, 0)
	case *fsm.Propose:
		account(b.Destination)
	case *fsm.Amend:
		account(b.Destination)
	}
	return list
}

// register knows what the cluster has registered. It asks a node only about things that the genesis lacks.
type register struct {
	c    *cli.Context
	g    *genesis.Signed
	last bool // the commands take effect now

	known  map[thing]bool
	posted map[thing]string // the id of the command that registers it
	node   *client.Client
}

func (r *register) close() {
	if r.node != nil {
		r.node.Close()
	}
}

func (r *register) add(role, principal string) {
	r.known[thing{role, principal}], r.known[thing{kindPrincipal, principal}] = true, true
}

// check refuses commands that need an unknown thing or register a known one. It only warns if no node can say
// so, or if the commands go to a file.
func (r *register) check(list []*fsm.Command) error {
	r.known, r.posted = map[thing]bool{}, map[thing]string{}
	for _, p := range r.g.Principals {
		r.add(p.Role, p.Principal)
	}
	for _, m := range r.g.Markets {
		r.known[thing{kindMarket, m.Market}] = true
	}
	// The cluster itself answers the last signer about things that it has, and knows a command that is sent again.
	counts := func(m mention) bool { return !m.isNew || !r.last }
	open := map[thing]bool{}
	for _, one := range list {
		for _, m := range mentions(one.Body()) {
			// The reader of a statement has compared its deposits with those of the cluster.
			if counts(m) && !r.known[m.thing] && (m.kind != kindReference || len(list) == 1) && (!m.isNew || sends(r.c) || r.c.Bool("check")) {
				open[m.thing] = m.isNew
			}
		}
	}
	unasked := r.ask(open)
	warned := map[thing]bool{}
	for i, one := range list {
		for _, m := range mentions(one.Body()) {
			if !counts(m) || r.known[m.thing] != m.isNew || warned[m.thing] {
				continue
			}
			reason, refusal, certain := r.explain(m, unasked)
			if certain && (sends(r.c) || r.c.Bool("check")) {
				return &Doomed{i, m.row, reason, one.Name(), refusal}
			}
			if warned[m.thing] = true; len(warned) <= shownWarnings {
				shell.PrintMessage(r.c, "warning: %s\n", reason)
			}
		}
	}
	if more := len(warned) - shownWarnings; more > 0 {
		shell.PrintMessage(r.c, "warning: %d more of this kind\n", more)
	}
	return nil
}

const shownWarnings = 10

// explain says why a mention does not fit the register, and whether the cluster refuses it for certain.
func (r *register) explain(m mention, unasked error) (reason string, refusal *fsm.Refusal, certain bool) {
	name := fmt.Sprintf("%s %q", m.kind, m.id)
	refusal = &fsm.Refusal{Code: fsm.NotFound, Fields: []fsm.Field{{Name: "kind", Value: m.kind}, {Name: "id", Value: m.id}}}
	switch posted := r.posted[m.thing]; {
	case m.isNew:
		return name + " is registered already, and can be so only once", &fsm.Refusal{Code: fsm.InvalidTransition, Fields: refusal.Fields}, true
	case m.kind != kindMarket && m.kind != kindMeter && r.known[thing{kindPrincipal, m.id}]:
		return fmt.Sprintf("%q has another role than %s", m.id, m.kind), refusal, true
	case posted != "":
		return fmt.Sprintf("%s is not registered yet, so this comes first: tallyvault command approve %s", name, phrase.Quote(posted)), refusal, r.last
	case unasked != nil:
		return fmt.Sprintf("%s is not in the genesis, and %v. The cluster refuses the command unless it was registered since", name, unasked), refusal, false
	}
	return name + " is not registered: check the spelling, or register it first", refusal, true
}

// ask finds out which things exist, and which a posted command registers. It returns the reason if it cannot.
func (r *register) ask(open map[thing]bool) (err error) {
	if len(open) == 0 {
		return nil
	}
	if !r.c.IsSet("key") {
		return errors.New("no node was asked")
	}
	ctx, cancel := context.WithTimeout(r.c.Context, Patience(r.c))
	defer cancel()
	if r.node, err = shell.DialReader(r.c, client.Config{URLs: r.c.StringSlice("api"), NoRetry: true}); err == nil {
		err = r.read(ctx, open)
	}
	if err != nil {
		return errors.New("no node told what it has")
	}
	for t, isNew := range open {
		if !isNew && !r.known[t] {
			r.readPosted(ctx)
			break
		}
	}
	return nil
}

func (r *register) read(ctx context.Context, open map[thing]bool) error {
	ids := map[string][]string{}
	for t := range open {
		if t.kind != kindMarket && t.kind != kindMeter && t.kind != kindReference {
			t.kind = kindPrincipal
		}
		ids[t.kind] = append(ids[t.kind], t.id)
	}
	fresh := func(more url.Values) url.Values {
		query := url.Values{"consistency": {"linearizable"}}
		maps.Copy(query, more)
		return query
	}
	var errs [4]error
	if ids[kindPrincipal] != nil {
		var keys []api.Key
		keys, errs[0] = client.ReadAll(ctx, r.node, api.GetKeys, fresh(nil))
		for _, k := range keys {
			r.add(k.Role, k.Principal)
		}
		// Providers and payers see only their own keys.
		if !slices.ContainsFunc(keys, func(k api.Key) bool { return k.Role == genesis.RoleAdmin }) {
			errs[0] = errors.Join(errs[0], errors.New("the key cannot read the principals"))
		}
	}
	if ids[kindMarket] != nil {
		var markets []api.Market
		markets, errs[1] = client.ReadAll(ctx, r.node, api.GetMarkets, fresh(nil))
		for _, m := range markets {
			r.known[thing{kindMarket, m.Market}] = true
		}
	}
	if ids[kindMeter] != nil {
		var meters map[string]api.Meter
		meters, errs[2] = intake.Meters(ctx, r.node, ids[kindMeter])
		for id := range meters {
			r.known[thing{kindMeter, id}] = true
		}
	}
	for _, reference := range ids[kindReference] {
		var found api.Deposits
		found, errs[3] = client.Read(ctx, r.node, api.GetDeposits, url.Values{"reference": {reference}})
		r.known[thing{kindReference, reference}] = len(found.Deposits) > 0
	}
	return errors.Join(errs[:]...)
}

// readPosted finds the things that posted commands register. Only admins see them.
func (r *register) readPosted(ctx context.Context) {
	in, _ := r.node.Inbox(ctx) // without it, no command is posted
	for _, p := range in.Commands {
		parsed, err := command.Parse(p.Command)
		if err != nil {
			continue
		}
		id := ShortID(p.Command)
		switch b := parsed.Body().(type) {
		case *fsm.RegisterPrincipal:
			r.posted[thing{b.Role, b.Principal}] = id
		case *fsm.SetMarket:
			r.posted[thing{kindMarket, b.Market.Market}] = id
		}
		for _, m := range mentions(parsed.Body()) {
			if m.isNew {
				r.posted[m.thing] = id
			}
		}
	}
}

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
	"github.com/tallyvault/tallyvault/treasury"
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
	row     int    // in the command's list, from 1
	isNew   bool   // the command registers it
	later   bool   // the cluster accepts the command without it, and a payment waits
	account string // of which it is the owner
}

// refusal returns the answer of the cluster if the mention does not fit.
func (m mention) refusal() *fsm.Refusal {
	switch {
	case m.isNew:
		return &fsm.Refusal{Code: fsm.InvalidTransition, Fields: []fsm.Field{{Name: m.kind, Value: m.id}}}
	case m.account != "":
		return &fsm.Refusal{Code: fsm.InvalidTarget, Fields: []fsm.Field{{Name: "reason", Value: treasury.ReasonUnknownAccount}, {Name: "account", Value: m.account}}}
	}
	return &fsm.Refusal{Code: fsm.NotFound, Fields: []fsm.Field{{Name: "kind", Value: m.kind}, {Name: "id", Value: m.id}}}
}

// mentions returns the things that a payload needs or registers.
func mentions(payload any) (list []mention) {
	needs := func(kind, id string, row int) { list = append(list, mention{thing: thing{kind, id}, row: row}) }
	adds := func(kind, id string, row int) {
		list = append(list, mention{thing: thing{kind, id}, row: row, isNew: true})
	}
	account := func(id string, later bool) {
		if role, owner, _ := strings.Cut(id, "/"); role == genesis.RolePayer || role == genesis.RoleProvider {
			list = append(list, mention{thing: thing{role, owner}, later: later, account: id})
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
		account(b.Account, false)
		adds(kindReference, b.Reference, 0)
	case *fsm.Propose:
		account(b.Destination, true)
	case *fsm.Amend:
		account(b.Destination, true)
	}
	return list
}

// register knows what the cluster has registered. It asks a node only about things that the genesis lacks.
type register struct {
	c    *cli.Context
	g    *genesis.Signed
	last bool // these signatures complete the commands, so they cannot wait for another one

	known   map[thing]bool
	posted  map[thing]string // the id of another command that registers it
	unasked string           // why only the genesis is known
	node    *client.Client
}

func (r *register) add(role, principal string) {
	r.known[thing{role, principal}], r.known[thing{kindPrincipal, principal}] = true, true
}

// check returns the mentions for which the cluster would refuse commands. It only warns if that is not certain, or if
// the commands go to a file.
func (r *register) check(list []*fsm.Command) (reasons []Reason) {
	r.known, r.posted = map[thing]bool{}, map[thing]string{}
	for _, p := range r.g.Principals {
		r.add(p.Role, p.Principal)
	}
	for _, m := range r.g.Markets {
		r.known[thing{kindMarket, m.Market}] = true
	}
	toFile := !sends(r.c) && !r.c.Bool("check")
	// A shortcut that is sent at once gets the cluster's answer about things that exist: it may be a repetition.
	checksNew := !toFile && (!r.last || !shell.HasFlag(r.c.Command, "submit"))
	named, open := make([][]mention, len(list)), map[thing]bool{}
	for i, one := range list {
		// The reader of a statement has compared its deposits with those of the cluster.
		named[i] = slices.DeleteFunc(mentions(one.Body()), func(m mention) bool { return m.isNew && (!checksNew || m.kind == kindReference && len(list) > 1) })
		for _, m := range named[i] {
			if !r.known[m.thing] {
				open[m.thing] = true
			}
		}
	}
	r.ask(open, list, toFile)
	warned := map[thing]bool{}
	for i := range list {
		for _, m := range named[i] {
			switch text, certain := r.explain(m); {
			case certain && !toFile && !m.later:
				reasons = append(reasons, Reason{i, m.row, text, m.refusal()})
			case text != "" && !warned[m.thing]:
				if warned[m.thing] = true; len(warned) <= ShownProblems {
					shell.PrintMessage(r.c, "warning: %s\n", text)
				}
			}
		}
	}
	if more := len(warned) - ShownProblems; more > 0 {
		shell.PrintMessage(r.c, "warning: %d more of this kind\n", more)
	}
	return reasons
}

// explain says why a mention does not fit the register, or returns "". certain says that the cluster refuses it.
func (r *register) explain(m mention) (text string, certain bool) {
	name, known, posted := fmt.Sprintf("%s %q", m.kind, m.id), r.known[m.thing], r.posted[m.thing]
	switch {
	case m.isNew && known:
		return name + " is registered already, which cannot be changed or repeated", true
	case m.isNew && posted != "":
		return fmt.Sprintf("%s is also in the posted command %s, and only one can take effect: decline the other one", name, posted), false
	case m.isNew, known:
		return "", false
	case m.kind != kindMarket && m.kind != kindMeter && r.known[thing{kindPrincipal, m.id}]:
		return fmt.Sprintf("%q has another role than %s", m.id, m.kind), true
	case posted != "":
		return fmt.Sprintf("%s is not registered yet, so this comes first: tallyvault command approve %s", name, phrase.Quote(posted)), r.last
	case r.unasked != "":
		return fmt.Sprintf("%s is not in the genesis, and %s. The command fails unless it was registered since", name, r.unasked), false
	}
	return name + " is not registered: check the spelling, or register it first", true
}

// ask finds out which things exist, and which a posted command registers. The saved key serves for that, unless the
// commands go to a file.
func (r *register) ask(open map[thing]bool, own []*fsm.Command, toFile bool) {
	if len(open) == 0 {
		return
	}
	if !r.c.IsSet("key") && (toFile || shell.ReadingKey(r.c) == "") {
		r.unasked = "no node was asked"
		return
	}
	ctx, cancel := context.WithTimeout(r.c.Context, Patience(r.c))
	defer cancel()
	var err error
	if r.node, err = shell.DialReader(r.c, client.Config{URLs: r.c.StringSlice("api"), NoRetry: true}); err == nil {
		defer r.node.Close()
		err = r.read(ctx, open)
	}
	if err != nil {
		r.unasked = "no node told what it has"
	} else if slices.ContainsFunc(slices.Collect(maps.Keys(open)), func(t thing) bool { return !r.known[t] }) {
		r.readPosted(ctx, own)
	}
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
func (r *register) readPosted(ctx context.Context, own []*fsm.Command) {
	in, _ := r.node.Inbox(ctx) // without it, no command is posted
	for _, p := range in.Commands {
		parsed, err := command.Parse(p.Command)
		if err != nil || len(p.Signers) == 0 || slices.ContainsFunc(own, func(one *fsm.Command) bool { return one.Identity() == parsed.Identity() }) {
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

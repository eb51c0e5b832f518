package signing

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/meterdata/intake"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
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
	kindKey       = "key"       // with its principal and role
)

// thing is something that a command names.
type thing struct{ kind, id string }

func ownedKey(role, principal, id string) thing {
	return thing{kindKey, role + "/" + principal + "/" + id}
}

// mention is a thing in a command.
type mention struct {
	thing
	row     int    // in the command's list, from 1
	isNew   bool   // the command registers it
	later   bool   // the cluster accepts the command without it, and a payment waits
	account string // of which it is the owner
	key     thing  // the first key of a new principal
}

// otherWay continues the sentence that a thing is registered already.
func (t thing) otherWay() string {
	switch t.kind {
	case kindMeter:
		return ": tallyvault meter show METER prints its terms, and tallyvault meter set changes them"
	case kindReference:
		return ", and counts only once: another payment, or a correction after a reversal, needs its own reference"
	}
	return ", which cannot be changed or repeated"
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
func mentions(payload any) []mention {
	var list mentionList
	list.addMarkets(payload)
	list.addParties(payload)
	return list
}

type mentionList []mention

func (l *mentionList) needs(kind, id string, row int) {
	*l = append(*l, mention{thing: thing{kind, id}, row: row})
}

func (l *mentionList) adds(kind, id string, row int) {
	*l = append(*l, mention{thing: thing{kind, id}, row: row, isNew: true})
}

func (l *mentionList) account(id string, later bool) {
	if role, owner, _ := strings.Cut(id, "/"); role == genesis.RolePayer || role == genesis.RoleProvider {
		*l = append(*l, mention{thing: thing{role, owner}, later: later, account: id})
	}
}

// addMarkets adds the mentions of a payload about markets and meters.
func (l *mentionList) addMarkets(payload any) {
	switch b := payload.(type) {
	case *fsm.RegisterMeters:
		l.needs(kindMarket, b.Market, 0)
		for i, m := range b.Meters {
			l.needs(genesis.RoleProvider, m.Provider, i+1)
			l.needs(genesis.RolePayer, m.Payer, i+1)
			l.adds(kindMeter, m.Meter, i+1)
		}
	case *fsm.SetMeters:
		for i, m := range b.Meters {
			for j, id := range []*string{m.Market, m.Provider, m.Payer} {
				if id != nil {
					l.needs([]string{kindMarket, genesis.RoleProvider, genesis.RolePayer}[j], *id, i+1)
				}
			}
		}
	case *fsm.SetAgreement:
		l.needs(genesis.RolePayer, b.Payer, 0)
		l.needs(genesis.RoleProvider, b.Provider, 0)
		for i, line := range b.Lines {
			l.needs(kindMarket, line.Market, i+1)
		}
	case *fsm.RebaseMeter:
		l.needs(kindMeter, b.Meter, 0)
	case *fsm.SetOracleWeight:
		l.needs(kindMarket, b.OracleWeight.Market, 0)
		l.needs(genesis.RoleOracle, b.Oracle, 0)
	case *fsm.RollbackMarket:
		l.needs(kindMarket, b.Market, 0)
	case *fsm.Resolve:
		l.needs(kindMarket, b.Market, 0)
	}
}

// addParties adds the mentions of a payload about principals and their money.
func (l *mentionList) addParties(payload any) {
	switch b := payload.(type) {
	case *fsm.RegisterPrincipal:
		key := ownedKey(b.Role, b.Principal, envelope.KeyIDOf(b.PublicKey[:]).String())
		*l = append(*l, mention{thing: thing{kindPrincipal, b.Principal}, isNew: true, key: key})
	case *fsm.RegisterKey:
		l.needs(kindPrincipal, b.Principal, 0)
	case *fsm.RevokePrincipal:
		l.needs(kindPrincipal, b.Principal, 0)
	case *fsm.SetAccount:
		l.needs(kindPrincipal, b.Principal, 0)
	case *fsm.SetDisplayName:
		if b.Kind == fsm.NamedPrincipal {
			l.needs(kindPrincipal, b.ID, 0)
		}
	case *fsm.SetHouse:
		for i, m := range b.Members {
			l.needs(kindPrincipal, m.Principal, i+1)
		}
	case *fsm.SetProvider:
		l.needs(genesis.RoleProvider, b.Provider, 0)
	case *fsm.Deposit:
		l.account(b.Account, false)
		l.adds(kindReference, b.Reference, 0)
	case *fsm.Debit:
		l.account(b.Account, false)
	case *fsm.Propose:
		l.account(b.Destination, true)
	case *fsm.Amend:
		l.account(b.Destination, true)
	}
}

// register knows what the cluster has registered. It asks a node only about things that the genesis lacks.
type register struct {
	review
	last bool // these signatures complete the commands, so they cannot wait for another one
	// lenient says that the commands are only posted, and that v1.0.0 had them. Its scripts may post them in any order,
	// and twice. Nothing is lost by that, because the last signature is checked again.
	lenient bool

	known  map[thing]bool
	posted map[thing]string // the id of another command that registers it
}

func (r *register) add(role, principal string) {
	r.known[thing{role, principal}], r.known[thing{kindPrincipal, principal}] = true, true
}

// check returns the mentions for which the cluster would refuse commands. It only warns if that is not certain, or if
// the commands go to a file.
func (r *register) check(ctx context.Context) (reasons []Reason) {
	list := r.list
	r.known, r.posted = map[thing]bool{}, map[thing]string{}
	for _, p := range r.g.Principals {
		r.add(p.Role, p.Principal)
	}
	for _, m := range r.g.Markets {
		r.known[thing{kindMarket, m.Market}] = true
	}
	toFile := ModeOf(r.c).ToFile()
	// A shortcut that is sent at once gets the cluster's answer about things that exist: it may be a repetition.
	checksNew := !toFile && (!r.last || !shell.HasFlag(r.c.Command, "submit"))
	named, open := make([][]mention, len(list)), map[thing]bool{}
	for i, one := range list {
		// The reader of a statement has compared its deposits with those of the cluster.
		named[i] = slices.DeleteFunc(mentions(one.Body()), func(m mention) bool { return m.isNew && (!checksNew || m.kind == kindReference && len(list) > 1) })
		for _, m := range named[i] {
			if !r.known[m.thing] || m.isNew {
				open[m.thing] = true
			}
		}
	}
	r.ask(ctx, open)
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
	for _, one := range list { // later commands of the same run may name these principals
		if b, is := one.Body().(*fsm.RegisterPrincipal); is {
			shell.Noted(r.c)[thing{b.Role, b.Principal}], shell.Noted(r.c)[thing{kindPrincipal, b.Principal}] = true, true
		}
	}
	return reasons
}

// explain says why a mention does not fit the register, or returns "". certain says that nobody should sign.
func (r *register) explain(m mention) (text string, certain bool) {
	name, known, posted := fmt.Sprintf("%s %q", m.kind, m.id), r.known[m.thing], r.posted[m.thing]
	switch {
	case r.lenient && r.known[m.key]:
		return name + " is registered already with this key, so this command can change nothing: decline it", false
	case m.isNew && known:
		return name + " is registered already" + m.otherWay(), true
	case m.isNew && posted != "":
		return fmt.Sprintf("%s is also in the posted command %s, and only one can take effect: decline the other one", name, posted), false
	case m.isNew, known, shell.Noted(r.c)[m.thing]:
		return "", false
	case m.kind != kindMarket && m.kind != kindMeter && r.known[thing{kindPrincipal, m.id}]:
		return fmt.Sprintf("%q has another role than %s", m.id, m.kind), true
	case posted != "":
		return fmt.Sprintf("%s is not registered yet, so this comes first: tallyvault command approve %s", name, phrase.Quote(posted)), r.last
	case r.unasked != "":
		return fmt.Sprintf("%s is not in the genesis, and %s. The command fails unless it was registered since", name, r.unasked), false
	case r.lenient:
		return name + " is not registered: check the spelling, or register it before the last admin approves this command", false
	}
	return name + " is not registered: check the spelling, or register it first", true
}

// ask finds out which things exist, and which a posted command registers.
func (r *register) ask(ctx context.Context, open map[thing]bool) {
	if len(open) == 0 || r.node == nil {
		return
	}
	if err := r.read(ctx, open); err != nil {
		r.unasked = "no node told what it has"
	} else if slices.ContainsFunc(slices.Collect(maps.Keys(open)), func(t thing) bool { return !r.known[t] }) {
		r.readPosted(ctx)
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
	fresh := url.Values{"consistency": {"linearizable"}}
	var errs [4]error
	if ids[kindPrincipal] != nil {
		var keys []api.Key
		keys, errs[0] = client.ReadAll(ctx, r.node, api.GetKeys, fresh)
		for _, k := range keys {
			r.add(k.Role, k.Principal)
			r.known[ownedKey(k.Role, k.Principal, k.Key)] = k.Live
		}
		// Providers and payers see only their own keys.
		if !slices.ContainsFunc(keys, func(k api.Key) bool { return k.Role == genesis.RoleAdmin }) {
			errs[0] = errors.Join(errs[0], errors.New("the key cannot read the principals"))
		}
	}
	if ids[kindMarket] != nil {
		var markets []api.Market
		markets, errs[1] = client.ReadAll(ctx, r.node, api.GetMarkets, fresh)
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

// Posted returns the threshold commands that wait for more signatures. Only admins see them, so a failure gives none.
func Posted(ctx context.Context, node *client.Client) iter.Seq2[client.Pending, *fsm.Command] {
	in, _ := node.Inbox(ctx)
	return func(yield func(client.Pending, *fsm.Command) bool) {
		for _, p := range in.Commands {
			if parsed, err := command.Parse(p.Command); err == nil && len(p.Signers) > 0 && parsed.ThresholdHeader() != nil && !yield(p, parsed) {
				return
			}
		}
	}
}

// readPosted finds the things that posted commands register.
func (r *register) readPosted(ctx context.Context) {
	for p, parsed := range Posted(ctx, r.node) {
		if slices.ContainsFunc(r.list, func(one *fsm.Command) bool { return one.Identity() == parsed.Identity() }) {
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

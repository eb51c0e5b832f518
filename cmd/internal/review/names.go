package review

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/readonce"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// register has the things that the cluster has registered. It asks a node only about those that the genesis lacks.
type register struct {
	*reviewer
	known   map[thing]bool
	planned map[thing]bool   // by an earlier command of the run
	posted  map[thing]string // the id of another command that registers it
	unread  error            // why known has only the genesis
}

// checkNames names all things that commands lack or would register twice; the trial stops at the first. Such a finding
// stops a command only if the trial refuses it too. Without a trial, the cluster itself answers the last signer.
func (r *reviewer) checkNames(ctx context.Context) {
	if r.row.names == nil || r.Words.Genesis == nil {
		return
	}
	named := words.Each(r.list, mentionsOf)
	if len(r.list) > 1 { // The reader of a statement has compared its deposits with those of the cluster.
		for i := range named {
			named[i] = slices.DeleteFunc(named[i], func(m mention) bool { return m.kind == kindReference })
		}
	}
	known := r.readRegister(ctx, slices.Concat(named...))
	var warnings []string
	warned := map[thing]bool{}
	r.misnamed = map[int]bool{}
	for i := range r.list {
		refusal := r.refusalOf(i)
		if r.tried != nil && refusal == nil && r.tried[i].Now.Refusal != nil {
			continue // the cluster has decided it
		}
		mayStop := r.Goal != ToFile && (refusal != nil && r.tried[i].Confirmed || r.tried == nil && !r.last)
		for _, m := range named[i] {
			text, certain := known.explain(m)
			if text == "" {
				continue
			}
			r.misnamed[i] = r.misnamed[i] || !m.isNew || known.known[m.thing]
			if certain && mayStop && !m.later {
				r.findings = append(r.findings, Finding{Stop, i, m.row, text, refusal})
			} else if !warned[m.thing] {
				warned[m.thing], warnings = true, append(warnings, text)
			}
		}
	}
	for _, text := range words.FirstOf(warnings, words.ShownProblems) {
		r.add(Warning, "%s", text)
	}
}

// readRegister finds out which things exist, and which an earlier or a posted command registers.
func (r *reviewer) readRegister(ctx context.Context, mentions []mention) *register {
	k := &register{reviewer: r, known: map[thing]bool{}, planned: map[thing]bool{}, posted: map[thing]string{}, unread: r.unasked}
	for _, p := range r.Words.Genesis.Principals {
		k.addPrincipal(p.Role, p.Principal)
	}
	for _, m := range r.Words.Genesis.Markets {
		k.known[thing{kindMarket, m.Market}] = true
	}
	for _, e := range r.Earlier {
		if parsed, err := command.Parse(e); err == nil {
			for _, t := range registeredBy(parsed) {
				k.planned[t] = true
			}
		}
	}
	open := slices.DeleteFunc(mentions, func(m mention) bool { return k.known[m.thing] && !m.isNew })
	if len(open) == 0 || k.unread != nil {
		return k
	}
	if err := k.read(ctx, open); err != nil {
		k.unread = errNoAnswer
	} else if kinds := k.registrations(open); len(kinds) > 0 {
		for p, parsed := range r.otherPosted(ctx, kinds...) {
			for _, t := range registeredBy(parsed) {
				k.posted[t] = ShortID(p.Command)
			}
		}
	}
	return k
}

// registrations returns the kinds of commands that can register the missing ones among some things.
func (k *register) registrations(mentions []mention) (kinds []fsm.Type) {
	for _, m := range mentions {
		if kind := m.registeredWith(); !m.isNew && !k.known[m.thing] && !slices.Contains(kinds, kind) {
			kinds = append(kinds, kind)
		}
	}
	return kinds
}

func (k *register) addPrincipal(role, principal string) {
	k.known[thing{role, principal}], k.known[thing{kindPrincipal, principal}] = true, true
}

// explain says why a mention does not fit the register, or returns "". certain says that nobody should sign.
func (k *register) explain(m mention) (text string, certain bool) {
	name, known, posted := fmt.Sprintf("%s %q", m.kind, m.id), k.known[m.thing], k.posted[m.thing]
	switch {
	case k.lenient() && k.known[m.key]:
		return name + " is registered already with this key, so this command can change nothing: decline it", false
	case m.isNew && known:
		return name + " is registered already" + m.otherWay(), true
	case m.isNew, known, k.planned[m.thing]:
		return "", false
	case m.kind != kindMarket && m.kind != kindMeter && k.known[thing{kindPrincipal, m.id}]:
		return fmt.Sprintf("%q has another role than %s", m.id, m.kind), true
	case posted != "":
		return fmt.Sprintf("%s is not registered yet, so this comes first: tallyvault command approve %s", name, phrase.Quote(posted)), k.last
	case k.unread != nil:
		return fmt.Sprintf("%s is not in the genesis, and %v. The command fails unless it was registered since", name, k.unread), false
	case k.lenient():
		return name + " is not registered: check the spelling, or register it before the last admin approves this command", false
	}
	return name + " is not registered: check the spelling, or register it first", true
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

// fresh demands a read that sees all commands which have taken effect.
func fresh() url.Values { return url.Values{"consistency": {"linearizable"}} }

// read asks a node about some things.
func (k *register) read(ctx context.Context, open []mention) error {
	ids := map[string][]string{}
	for _, m := range open {
		if m.kind != kindMarket && m.kind != kindMeter && m.kind != kindReference {
			m.kind = kindPrincipal
		}
		ids[m.kind] = append(ids[m.kind], m.id)
	}
	defer readonce.Ahead(ctx, func(ctx context.Context) { _, _ = narrow.Meters(ctx, k.Node, ids[kindMeter]) })()
	if ids[kindPrincipal] != nil {
		if err := k.readPrincipals(ctx); err != nil {
			return err
		}
	}
	if ids[kindMarket] != nil {
		markets, err := client.ReadAll(ctx, k.Node, api.GetMarkets, fresh())
		if err != nil {
			return err
		}
		for _, m := range markets {
			k.known[thing{kindMarket, m.Market}] = true
		}
	}
	for _, reference := range ids[kindReference] {
		found, err := client.Read(ctx, k.Node, api.GetDeposits, url.Values{"reference": {reference}, "consistency": {"linearizable"}})
		if err != nil {
			return err
		}
		k.known[thing{kindReference, reference}] = len(found.Deposits) > 0
	}
	meters, err := narrow.Meters(ctx, k.Node, ids[kindMeter])
	for id := range meters {
		k.known[thing{kindMeter, id}] = true
	}
	return err
}

func (k *register) readPrincipals(ctx context.Context) error {
	keys, err := client.ReadAll(ctx, k.Node, api.GetKeys, fresh())
	if err != nil {
		return err
	}
	for _, key := range keys {
		k.addPrincipal(key.Role, key.Principal)
		k.known[ownedKey(key.Role, key.Principal, key.Key)] = key.Live
	}
	// Providers and payers see only their own keys.
	if !slices.ContainsFunc(keys, func(key api.Key) bool { return key.Role == genesis.RoleAdmin }) {
		return errors.New("the key cannot read the principals")
	}
	return nil
}

package explain

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
	"github.com/tallyvault/tallyvault/treasury"
)

// explainAccount states the balance of an account of the ledger.
func explainAccount(s state, name string) (*api.Explanation, error) {
	a, open := s.Ledger().Account(treasury.AccountID(name))
	if !open || !s.reader.ReadsAccount(a.ID) {
		return nil, query.Missing(api.KindAccount, name)
	}
	shown := query.AccountOf(s.State, a)
	out := &api.Explanation{Status: "open", Account: &shown}
	out.Sentence = fmt.Sprintf("Account %s has a balance of %s: %s came in and %s went out",
		name, s.Amount(shown.Balance), s.Sum(shown.Credits), s.Sum(shown.Debits))
	out.Sentence += fmt.Sprintf(" (%s)", a.ID.Purpose())
	if owner, earned := strings.CutPrefix(name, string(treasury.Provider(""))); earned && strings.HasSuffix(owner, "/held") {
		out.Sentence += "; the money becomes available to the provider when the dispute windows of its settlements end"
		out.Related = []string{api.KindProvider + "/" + strings.TrimSuffix(owner, "/held")}
	}
	addAccount(s, out, a.ID)
	return out, nil
}

// explainPayer states a payer's balance and the settlements that it could not pay yet.
func explainPayer(s state, name string) (*api.Explanation, error) {
	p, known := s.Principal(name)
	if !known || p.Role != genesis.RolePayer || !s.reader.Is(name) {
		return nil, query.Missing(api.KindPayer, name)
	}
	debt := waiting.PayerDebt(s.View, name)
	s.OweRows(int(debt.Settlements))
	id := treasury.Payer(name)
	row, _ := s.Ledger().Account(id)
	account := query.AccountOf(s.State, row)
	out := &api.Explanation{Status: "solvent", Account: &account, Related: []string{api.KindAccount + "/" + string(id)}}
	out.Sentence = fmt.Sprintf("Payer %s has %s", s.Called(name), s.Amount(account.Balance))
	if open := s.Oracle().Owed(name); !open.IsZero() {
		out.Sentence += fmt.Sprintf(", and cannot withdraw %s of it, which it owes for credited readings that are not settled yet", s.Sum(open.String()))
	}
	if disputed := query.DisputedFrom(s.State, name); disputed.Sign() > 0 {
		out.Sentence += fmt.Sprintf("; of what it paid, %s are disputed and held until the disputes end", s.Sum(disputed.String()))
	}
	if debt.Short.Sign() > 0 {
		w := depositWait(s, id, debt.Need)
		w.Sentence = fmt.Sprintf("lacks %s for %s; %s, resolves this", s.Sum(w.Short), phrase.Count(debt.Settlements, "settlement"), s.deposit(id))
		out.Status = "short"
		addWait(out, " and ", w)
	}
	addAccount(s, out, id)
	addAgreements(s, out, func(a oracle.Agreement) bool { return a.Payer == name })
	return out, nil
}

// explainPrincipal describes an admin, oracle or auditor: its active keys, and its weights.
func explainPrincipal(s state, name string) (*api.Explanation, error) {
	p, known := s.Principal(name)
	if !known || !s.reader.Is(name) {
		return nil, query.Missing("principal", name)
	}
	keys, live := keysOf(s, p)
	out := &api.Explanation{Status: "active", Keys: keys}
	out.Sentence = fmt.Sprintf("%s %s has %s", sentence.Capital(p.Role), s.Called(name), phrase.Count(live, "active key"))
	if live == 0 {
		out.Status = "inactive"
		out.Sentence += " and cannot sign until the admins register one"
	}
	for m := range s.Oracle().Markets {
		total := uint64(0)
		weights := s.Oracle().Weights(m.ID)
		for _, w := range weights {
			total += w.Weight
		}
		if i := slices.IndexFunc(weights, func(w oracle.Member) bool { return w.Oracle == name }); i >= 0 {
			out.Sentence += fmt.Sprintf("; weight %d of %d in market %s", weights[i].Weight, total, m.ID)
			if o, known := s.Oracle().OracleRecord(m.ID, name); known {
				out.Sentence += ", where its votes were " + recordText(o)
			}
		}
	}
	for _, h := range s.Book().Houses() {
		if w := h.Weight(name); w > 0 {
			out.Sentence += fmt.Sprintf("; weight %d in the treasury's house %s", w, h.Name)
		}
	}
	return out, nil
}

// keysOf lists the keys of a principal, and counts the active ones.
func keysOf(s state, p fsm.Principal) (keys []api.Key, live uint64) {
	examined := 0
	s.AscendKeys(envelope.KeyID{}, func(k *fsm.Key) bool {
		examined++
		if k.Principal == p.Name {
			keys = append(keys, query.KeyOf(s.State, k))
			if k.LiveAt(s.Height()) {
				live++
			}
		}
		return len(keys) < int(p.Keys)
	})
	s.OweRows(examined)
	return keys, live
}

func explainKey(s state, name string) (*api.Explanation, error) {
	id, err := envelope.ParseKeyID(name)
	if err != nil {
		return nil, query.Malformed("id", err)
	}
	k, known := s.Key(id)
	if !known || !s.reader.Is(k.Principal) {
		return nil, query.Missing(api.KindKey, name)
	}
	shown := query.KeyOf(s.State, k)
	out := &api.Explanation{Status: "active", Keys: []api.Key{shown}, Related: []string{k.Role + "/" + k.Principal}}
	state := "is active"
	switch {
	case k.From > s.Height():
		out.Status, state = "pending", fmt.Sprintf("becomes active at height %d (%s)", k.From, s.inBlocks(k.From))
	case !k.LiveAt(s.Height()):
		out.Status, state = "ended", fmt.Sprintf("ended at height %d and signs nothing any more", k.Until)
	case k.Until != fsm.NoEnd:
		state += fmt.Sprintf(" until height %d (%s)", k.Until, s.inBlocks(k.Until))
	}
	out.Sentence = fmt.Sprintf("Key %s of %s %s %s; its scopes are %s", name, k.Role, s.Called(k.Principal), state, strings.Join(shown.Scopes, ", "))
	return out, nil
}

func explainNode(s state, name string) (*api.Explanation, error) {
	m, known := s.MemberNamed(name)
	if !known {
		return nil, query.Missing(api.KindNode, name)
	}
	out := &api.Explanation{Status: m.Standing()}
	out.Sentence = fmt.Sprintf("Node %s is %s; its API is at %s", name, m.Standing(), m.APIAddress)
	if s.node.Status().Leader == name {
		out.Sentence += ", and it is the leader"
	}
	return out, nil
}

// recordText describes the record of an oracle in a market.
func recordText(o oracle.OracleRecord) string {
	text := fmt.Sprintf("%s in time, %s late, %s outvoted and %s silent",
		phrase.Number(o.InTime), phrase.Number(o.Late), phrase.Number(o.Outvoted), phrase.Number(o.Silent))
	if o.Equivocations > 0 {
		text += fmt.Sprintf("; it contradicted itself on %s", phrase.Count(o.Equivocations, "reading"))
	}
	return text
}

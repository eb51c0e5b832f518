package query

import (
	"encoding/base64"
	"encoding/hex"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

// keysInput filters the list of keys. The limit counts the keys examined, not the
// matches.
type keysInput struct {
	ListInput
	Principal string `query:"principal" maxLength:"64" doc:"only keys of this principal"`
	Key       string `query:"key" pattern:"^[0-9a-f]{32}$" doc:"only this key"`
}

func Keys(s State, r rights.Reader, in *keysInput) (api.Keys, error) {
	var out api.Keys
	p := listOf(s, &out.Page, &out.Keys, in.Limit)
	if in.Key != "" {
		k, err := readableKey(s, r, in.Key)
		if err != nil {
			return out, err
		}
		p.add(in.Key, KeyOf(s, k))
		return out, nil
	}
	var after envelope.KeyID
	if in.After != "" {
		var err error
		if after, err = envelope.ParseKeyID(in.After); err != nil {
			return out, Malformed("after", err)
		}
	}
	s.AscendKeys(after, func(k *fsm.Key) bool {
		if !r.Is(k.Principal) {
			return p.skip()
		}
		if !p.take(k.ID.String()) {
			return false
		}
		if in.Principal == "" || k.Principal == in.Principal {
			out.Keys = append(out.Keys, KeyOf(s, k))
		}
		return true
	})
	s.OweRows(p.skipped)
	return out, nil
}

// KeyOf describes a key.
func KeyOf(s State, k *fsm.Key) api.Key {
	public := k.Public()
	out := api.Key{
		Key: k.ID.String(), PublicKey: hex.EncodeToString(public[:]), Principal: k.Principal, Role: k.Role,
		Scopes: append([]string{fsm.ScopeRead}, k.Scopes...), From: api.Uint64(k.From), Live: k.LiveAt(s.Height()), DisplayName: s.DisplayName(k.Principal),
	}
	if k.Until != fsm.NoEnd {
		out.Until = new(api.Uint64(k.Until))
	}
	return out
}

type lanesInput struct {
	Input
	Key   string `query:"key" required:"true" pattern:"^[0-9a-f]{32}$" doc:"key id"`
	Lane  string `query:"lane" maxLength:"66" doc:"only this lane; its last nonce is 0 if the key has never used it"`
	After string `query:"after" maxLength:"66" doc:"next from the previous page"`
	Limit int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
}

func Lanes(s State, r rights.Reader, in *lanesInput) (api.Lanes, error) {
	out := api.Lanes{Key: in.Key}
	p := listOf(s, &out.Page, &out.Lanes, in.Limit)
	k, err := readableKey(s, r, in.Key)
	if err != nil {
		return out, err
	}
	if in.Lane != "" {
		p.add(in.Lane, api.Lane{Lane: in.Lane, LastNonce: api.Uint64(s.View.Lane(k.ID, in.Lane))})
		return out, nil
	}
	s.View.Lanes(k.ID, in.After, func(lane string, nonce uint64) bool {
		return p.add(lane, api.Lane{Lane: lane, LastNonce: api.Uint64(nonce)})
	})
	return out, nil
}

// readableKey returns the key with an id, if the reader may read it.
func readableKey(s State, r rights.Reader, text string) (*fsm.Key, error) {
	id, err := envelope.ParseKeyID(text)
	if err != nil {
		return nil, Malformed("key", err)
	}
	if k, known := s.Key(id); known && r.Is(k.Principal) {
		return k, nil
	}
	return nil, Missing("key", text)
}

func AdminRules(s State, r rights.Reader, _ *Input) (api.AdminRules, error) {
	rules, delayed := s.View.AdminRules(), s.Delayed()
	out := api.AdminRules{
		Facts: s.Facts(), Threshold: rules.Threshold, Admins: []string{}, Waiting: []api.WaitingCommand{},
		DelayEpochs: api.Uint64(rules.DelayEpochs), DelayMs: waiting.BlocksMs(s.View, rules.DelayEpochs*s.Genesis().EpochBlocks),
	}
	if r.All {
		out.Admins = append(out.Admins, s.Admins()...)
	}
	for _, admin := range out.Admins {
		if name := s.DisplayName(admin); name != "" {
			out.Names = append(out.Names, api.Name{Object: genesis.RoleAdmin + "/" + admin, DisplayName: name})
		}
	}
	s.OweRows(len(delayed))
	for _, d := range delayed {
		if r.ReadsDelayed(s.View, d.Command) {
			out.Waiting = append(out.Waiting, waitingCommandOf(s, d))
		}
	}
	return out, nil
}

func waitingCommandOf(s State, d fsm.Delayed) api.WaitingCommand {
	return api.WaitingCommand{
		ID: d.Command.Identity().String(), Command: d.Command.Name(), PayloadType: d.Command.Type.PayloadType(), Payload: base64.StdEncoding.EncodeToString(d.Command.Payload),
		Signers: d.Signers, DueHeight: api.Uint64(d.Due), DueAt: waiting.TimeOf(s.View, d.Due),
		Account: string(waiting.AccountOf(s.View, d.Command)), Changes: waiting.Changes(s.View, d.Command),
	}
}

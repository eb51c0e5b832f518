package query

import (
	"encoding/hex"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

// keysInput filters the list of keys. The limit counts the keys examined, not the
// matches.
type keysInput struct {
	ListInput
	Principal string `query:"principal" maxLength:"64" doc:"only keys of this principal"`
	Key       string `query:"key" pattern:"^[0-9a-f]{32}$" doc:"only this key"`
}

// Keys answers [api.GetKeys].
func Keys(s State, r rights.Reader, in *keysInput) (api.Keys, error) {
	p, last := s.page(in.Limit), ""
	out := api.Keys{Keys: []api.Key{}}
	if in.Key != "" {
		id, err := envelope.ParseKeyID(in.Key)
		if err != nil {
			return out, Malformed("key", err)
		}
		k, known := s.Key(id)
		if !known || !r.Is(k.Principal) {
			return out, Missing("key", in.Key)
		}
		out.Page, out.Keys = p.Page, append(out.Keys, KeyOf(s, k))
		return out, nil
	}
	var after envelope.KeyID
	if in.After != "" {
		var err error
		if after, err = envelope.ParseKeyID(in.After); err != nil {
			return out, Malformed("after", err)
		}
	}
	skipped := 0
	s.AscendKeys(after, func(k *fsm.Key) bool {
		if !r.Is(k.Principal) {
			skipped++
			return true
		}
		if !p.take(last) {
			return false
		}
		last = k.ID.String()
		if in.Principal == "" || k.Principal == in.Principal {
			out.Keys = append(out.Keys, KeyOf(s, k))
		}
		return true
	})
	out.Page = p.Page
	s.OweRows(skipped)
	return out, nil
}

func KeyOf(s State, k *fsm.Key) api.Key {
	public := k.Public()
	out := api.Key{
		Key: k.ID.String(), PublicKey: hex.EncodeToString(public[:]), Principal: k.Principal, Role: k.Role,
		Scopes: append([]string{fsm.ScopeRead}, k.Scopes...), From: api.Uint64(k.From), Live: k.LiveAt(s.Height()), DisplayName: s.DisplayName(k.Principal),
	}
	if k.Until != fsm.NoEnd {
		until := api.Uint64(k.Until)
		out.Until = &until
	}
	return out
}

// lanesInput selects a key, and optionally one of its lanes.
type lanesInput struct {
	Input
	Key   string `query:"key" required:"true" pattern:"^[0-9a-f]{32}$" doc:"key id"`
	Lane  string `query:"lane" maxLength:"66" doc:"only this lane; its last nonce is 0 if the key has never used it"`
	After string `query:"after" maxLength:"66" doc:"next from the previous page"`
	Limit int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
}

// Lanes answers [api.GetLanes].
func Lanes(s State, r rights.Reader, in *lanesInput) (api.Lanes, error) {
	p, last := s.page(in.Limit), ""
	out := api.Lanes{Key: in.Key, Lanes: []api.Lane{}}
	id, err := envelope.ParseKeyID(in.Key)
	if err != nil {
		return out, Malformed("key", err)
	}
	if key, known := s.Key(id); !known || !r.Is(key.Principal) {
		return out, Missing("key", in.Key)
	}
	if in.Lane != "" {
		out.Page = p.Page
		out.Lanes = append(out.Lanes, api.Lane{Lane: in.Lane, LastNonce: api.Uint64(s.View.Lane(id, in.Lane))})
		return out, nil
	}
	s.View.Lanes(id, in.After, func(lane string, nonce uint64) bool {
		if !p.take(last) {
			return false
		}
		last = lane
		out.Lanes = append(out.Lanes, api.Lane{Lane: lane, LastNonce: api.Uint64(nonce)})
		return true
	})
	out.Page = p.Page
	return out, nil
}

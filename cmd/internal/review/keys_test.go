package review

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

var (
	ofGateway  = []string{"submit_reading"}
	ofProvider = fsm.RoleScopes(genesis.RoleProvider)
)

func numberedKey(n byte, scopes []string, from, until uint64) fsm.Key {
	return fsm.Key{ID: envelope.KeyID{n}, Principal: "mill", Scopes: scopes, From: from, Until: until}
}

// ringAt100 returns the keys of a principal at height 100.
func ringAt100(role string, keys ...fsm.Key) Keyring {
	return Keyring{Owner: fsm.Principal{Name: "mill", Role: role}, Keys: keys, height: 100}
}

func viewOf(ring Keyring, payload any) keyView {
	return newKeyView(ring, payload, ring.Keys[0].ID)
}

func TestSuccessors(t *testing.T) {
	ring := ringAt100(genesis.RoleProvider,
		numberedKey(1, ofProvider, 0, 20),
		numberedKey(2, ofProvider, 10, 30),
		numberedKey(3, ofGateway, 15, fsm.NoEnd),
		numberedKey(4, ofProvider, 30, 150),
		numberedKey(5, ofProvider, 40, fsm.NoEnd), // the admins have registered it
		numberedKey(6, ofProvider, 90, fsm.NoEnd),
	)
	for i, want := range [][]byte{{4, 6}, {4, 6}, nil, {6}, nil, nil} {
		got := words.Each(ring.successors(ring.Keys[i], []envelope.KeyID{{5}}), func(k fsm.Key) byte { return k.ID[0] })
		if !slices.Equal(got, want) {
			t.Errorf("key %d: %v, want %v", i+1, got, want)
		}
	}
}

func TestWidening(t *testing.T) {
	const wider = "CAUTION: the new key has MORE SCOPES than an earlier key of mill: withdraw"
	full, gateway := numberedKey(1, ofProvider, 0, fsm.NoEnd), numberedKey(2, ofGateway, 5, fsm.NoEnd)
	endedFull, endedGateway := numberedKey(1, ofProvider, 0, 8), numberedKey(2, ofGateway, 5, 50)
	for name, tt := range map[string]struct {
		keys    []fsm.Key
		payload fsm.RegisterKey
		want    string
	}{
		"for a gateway's key":    {[]fsm.Key{full, gateway}, fsm.RegisterKey{Replaces: &[16]byte{2}}, "than the key that it replaces: withdraw, settle, dispute"},
		"with the same rights":   {[]fsm.Key{full, gateway}, fsm.RegisterKey{Replaces: &[16]byte{2}, Scopes: ofGateway}, ""},
		"for a full key":         {[]fsm.Key{full, gateway}, fsm.RegisterKey{Replaces: &[16]byte{1}}, ""},
		"beside a full key":      {[]fsm.Key{full}, fsm.RegisterKey{}, ""},
		"beside both kinds":      {[]fsm.Key{full, gateway}, fsm.RegisterKey{}, wider},
		"as another gateway's":   {[]fsm.Key{full, gateway}, fsm.RegisterKey{Scopes: ofGateway}, ""},
		"after a later rotation": {[]fsm.Key{endedGateway, numberedKey(3, ofProvider, 70, fsm.NoEnd)}, fsm.RegisterKey{}, wider},
		"beside a gateway's":     {[]fsm.Key{endedFull, gateway}, fsm.RegisterKey{}, wider},
		"as a readmission":       {[]fsm.Key{endedFull, endedGateway}, fsm.RegisterKey{}, wider},
		"after a revoked one":    {[]fsm.Key{full, endedGateway}, fsm.RegisterKey{}, wider},
		"for a key that reads":   {[]fsm.Key{numberedKey(1, nil, 0, fsm.NoEnd)}, fsm.RegisterKey{Replaces: &[16]byte{1}, Scopes: ofGateway}, "replaces: submit_reading"},
		"as a key that reads":    {[]fsm.Key{gateway}, fsm.RegisterKey{Replaces: &[16]byte{2}, Scopes: []string{"read"}}, ""},
	} {
		found := viewOf(ringAt100(genesis.RoleProvider, tt.keys...), &tt.payload).widening()
		if got := fmt.Sprint(found); !strings.Contains(got, tt.want) || (len(found) == 0) != (tt.want == "") {
			t.Errorf("%s: %s, want %q", name, got, tt.want)
		}
	}
}

// The suggested revocation is one that the cluster accepts from its reader.
func TestSuccessorIsRevokedByAKeyThatMay(t *testing.T) {
	old, next, paper := numberedKey(1, ofProvider, 0, 150), numberedKey(2, ofProvider, 50, fsm.NoEnd), numberedKey(3, ofProvider, 0, fsm.NoEnd)
	ring := ringAt100(genesis.RoleProvider, old, paper, next)
	for signer, want := range map[envelope.KeyID]string{
		old.ID:   "admin's key: tallyvault key revoke " + next.ID.String() + " --key FILE --post]",
		paper.ID: "  tallyvault key revoke " + next.ID.String() + " --post]",
		next.ID:  "and its successor stays valid. You sign with it.]",
	} {
		found := newKeyView(ring, &fsm.RevokeKey{Key: old.ID}, signer).relatives(old, []fsm.Key{next})
		if got := fmt.Sprint(found); !strings.HasSuffix(got, want) {
			t.Errorf("signer %s: %s, want %s", signer, got, want)
		}
	}
}

// An owner cannot read that the admins have registered key 3 in place of the true successor.
func TestUncertainSuccessorIsCalledSo(t *testing.T) {
	old := numberedKey(1, ofGateway, 0, 150)
	ring := ringAt100(genesis.RoleProvider, old, numberedKey(2, ofGateway, 50, 60), numberedKey(3, ofGateway, 60, fsm.NoEnd))
	if got := viewOf(ring, &fsm.RevokeKey{Key: old.ID}).succession(old); !strings.Contains(got, "may be its successor") {
		t.Error(got)
	}
}

func TestKeyThatRevokesItself(t *testing.T) {
	own, other := numberedKey(1, ofProvider, 0, fsm.NoEnd), numberedKey(2, ofProvider, 0, fsm.NoEnd)
	both := ringAt100(genesis.RoleProvider, own, other)
	if got := fmt.Sprint(viewOf(both, &fsm.RevokeKey{Key: own.ID}).selfRevocation(own)); !strings.Contains(got, "revoke it first: "+other.ID.String()) {
		t.Errorf("beside another key: %s", got)
	}
	if got := viewOf(both, &fsm.RevokeKey{Key: other.ID}).selfRevocation(other); got != nil {
		t.Errorf("for the other key: %s", got)
	}
	if got := viewOf(ringAt100(genesis.RoleProvider, own), &fsm.RevokeKey{Key: own.ID}).selfRevocation(own); got != nil {
		t.Errorf("for the only key: %s", got)
	}
	if got := viewOf(ringAt100(genesis.RoleProvider, own), &fsm.RevokeKey{Key: own.ID}).lastKey(true); len(got) != 1 || got[0].Level != Caution {
		t.Errorf("locking oneself out: %s", got)
	}
}

func TestKeyThatSignsIsNoPredecessorToRevoke(t *testing.T) {
	old, next := numberedKey(1, ofProvider, 0, 150), numberedKey(2, ofProvider, 50, 140)
	if got := viewOf(ringAt100(genesis.RoleProvider, old, next), &fsm.RevokeKey{Key: next.ID}).relatives(next, nil); got != nil {
		t.Error(got)
	}
}

func TestTableOfKeys(t *testing.T) {
	ring := ringAt100(genesis.RoleProvider, numberedKey(1, ofGateway, 0, fsm.NoEnd), numberedKey(2, nil, 0, 9), numberedKey(3, nil, 0, 120))
	want := `  keys of provider mill                 before            after
    01000000000000000000000000000000    valid             until height 107 (this key signs)
      rights: read, submit_reading
    03000000000000000000000000000000    until height 120  the same
      rights: read
    66687aadf862bd776c8fc18b8e9f8e20    none              valid
      rights: read, submit_reading
`
	if got := viewOf(ring, &fsm.RotateKey{OverlapBlocks: 7}).table(); !slices.Equal(strings.Fields(got), strings.Fields(want)) {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

// A node's own height can be behind that of the keys which it lists.
func TestKeyringOfLaggingNode(t *testing.T) {
	listed := []api.Key{{Key: envelope.KeyID{1}.String(), Until: new(api.Uint64(12))}, {Key: envelope.KeyID{2}.String(), From: 11, Live: true}}
	ring, err := keyringOf(listed, 10, 0, nil)
	if valid := ring.Valid(); err != nil || len(valid) != 1 || valid[0].ID[0] != 2 {
		t.Errorf("got %v, %v", valid, err)
	}
}

func TestCommandsThatAnAdminsKeyEnds(t *testing.T) {
	ring := ringAt100(genesis.RoleAdmin, numberedKey(1, fsm.RoleScopes(genesis.RoleAdmin), 0, fsm.NoEnd))
	ring.genesis = &genesis.Signed{Genesis: genesis.Genesis{BlockMs: 1000}}
	posted := client.Pending{Signers: []string{"mill", "noor"}, Expires: time.UnixMilli(60_000)}
	posted.Command.Signatures = []envelope.Signature{{KeyID: envelope.KeyID{9}}, {KeyID: envelope.KeyID{1}}}
	rules := api.AdminRules{Threshold: 2, Admins: []string{"mill", "noor", "olga"}}
	for _, tt := range []struct {
		payload any
		effect  string
		lapses  bool
	}{
		{&fsm.RotateKey{OverlapBlocks: 61}, "", false},
		{&fsm.RotateKey{OverlapBlocks: 59}, "loses the signature of mill when the overlap ends", false},
		{&fsm.RegisterKey{Replaces: &[16]byte{1}}, "loses the signature of mill immediately", false},
		{&fsm.RegisterKey{Replaces: &[16]byte{1}, Scopes: []string{"vote"}}, "loses the signature of mill immediately", true},
		{&fsm.RevokePrincipal{}, "loses the signature of mill immediately", true},
	} {
		v := viewOf(ring, tt.payload)
		if got := v.effectOnPosted(posted, new(fsm.Command)); got != tt.effect {
			t.Errorf("%+v: %q, want %q", tt.payload, got, tt.effect)
		}
		if got := v.lapses(api.WaitingCommand{Signers: []string{"mill", "noor"}}, rules); got != tt.lapses {
			t.Errorf("%+v: a command with two signers lapses: %t", tt.payload, got)
		}
		if v.lapses(api.WaitingCommand{Signers: rules.Admins}, rules) {
			t.Errorf("%+v: a command with three signers lapses", tt.payload)
		}
	}
}

package fsm

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// rotation returns a rotate_key payload for a principal's next key.
func (r *rig) rotation(who string, fresh ed25519.PrivateKey, overlap uint64) *RotateKey {
	possession := genesis.Possession{Cluster: r.genesis.Cluster, Principal: who, Role: r.roles[who], Key: publicOf(fresh)}
	return &RotateKey{PublicKey: publicOf(fresh), Proof: possession.Prove(fresh), OverlapBlocks: overlap}
}

func (r *rig) keyRegistration(who string, fresh ed25519.PrivateKey, scopes ...string) *RegisterKey {
	possession := genesis.Possession{Cluster: r.genesis.Cluster, Principal: who, Role: r.roles[who], Key: publicOf(fresh)}
	return &RegisterKey{Principal: who, Scopes: scopes, PublicKey: publicOf(fresh), Proof: possession.Prove(fresh)}
}

func (r *rig) mustRefuse(code Code, c *Command) *Refusal {
	r.t.Helper()
	o := r.send(c)[0]
	if o.Refusal == nil || o.Refusal.Code != code {
		r.t.Fatalf("%s: %v, want %s", o.Type, o.Refusal, code)
	}
	return o.Refusal
}

// A key that was replaced may have been stolen. In the time left to it, it must not
// create a key without an end or revoke the owner's new key.
func TestEndingKeyMakesNoOther(t *testing.T) {
	r := world(t)
	old, fresh := keyIDFor(r.people["sunny"]), testKey("sunny 2")
	r.must(r.sign("sunny", r.rotation("sunny", fresh, 5)))
	r.mustRefuse(InvalidTransition, r.sign("sunny", r.rotation("sunny", testKey("thief"), 5)))
	r.mustRefuse(Unauthorized, r.sign("sunny", &RevokeKey{Key: keyIDFor(fresh)}))
	r.must(r.sign("sunny", &RevokeKey{Key: old}))
}

// A key cannot revoke another that has more scopes.
func TestNarrowKeyEndsNoWiderOne(t *testing.T) {
	r := world(t)
	reader := testKey("sunny reads")
	r.must(r.threshold(r.keyRegistration("sunny", reader, "read")))
	r.people["reader"] = reader
	r.mustRefuse(Unauthorized, r.sign("reader", &RevokeKey{Key: keyIDFor(r.people["sunny"])}))
	r.must(r.sign("sunny", &RevokeKey{Key: keyIDFor(reader)}))
}

// A provider that rotates its key for ever leaves a bounded state behind: keys are
// counted, and the data that only a live key needs is deleted.
func TestRotatingForEverIsBounded(t *testing.T) {
	r := world(t)
	p, _ := r.m.state.principals.Get("sunny")
	p.Keys = MaxKeysEver - 3
	r.m.state.principals.Set("sunny", p)
	for i := range 3 {
		fresh := testKey(fmt.Sprint("sunny ", i))
		r.must(r.sign("sunny", r.rotation("sunny", fresh, 0)))
		r.people["sunny"], r.nonces = fresh, map[string]uint64{}
	}
	one := r.rotation("sunny", testKey("sunny one too many"), 0)
	if refusal := r.mustRefuse(LimitExceeded, r.sign("sunny", one)); refusal.Field("limit") != "keys_ever" {
		t.Error(refusal)
	}
	if lanes := r.m.state.lanes.Len(); lanes != 1 {
		t.Errorf("%d lanes are kept for one live key that was used", lanes)
	}
	if owned := r.m.state.owned.Len(); owned != len(r.genesis.Principals) {
		t.Errorf("%d keys are listed as live, want %d", owned, len(r.genesis.Principals))
	}
	p, _ = r.m.state.principals.Get("sunny")
	p.Keys = 4 // the number of registered keys
	r.m.state.principals.Set("sunny", p)
	if again := restore(t, r, r.m.View()); again.state.owned.Len() != r.m.state.owned.Len() {
		t.Error("a restored state lists other keys")
	}
	r.must(r.threshold(r.keyRegistration("sunny", testKey("sunny by the committee"))))
}

// The lanes of an ended key are deleted in steps, since a provider's key has one for
// each meter.
func TestLanesOfAnEndedKeyAreForgottenInSteps(t *testing.T) {
	r := world(t)
	key := keyIDFor(r.people["sunny"])
	const lanes = 10*maxLanesForgotten + 1
	for i := range lanes {
		r.m.state.lanes.Set(laneKey(key, fmt.Sprintf("m/site-%05d", i)), 1)
	}
	r.must(r.sign("sunny", r.rotation("sunny", testKey("sunny 2"), 2)))
	r.pass(1)
	if got := r.m.state.lanes.Len(); got != lanes+1 {
		t.Fatalf("%d lanes while the key lives, want %d", got, lanes+1)
	}
	r.pass(1)
	if got := r.m.state.lanes.Len(); got != 0 {
		t.Errorf("%d lanes are left of %d", got, lanes)
	}
	if r.m.View().DueNow() {
		t.Error("something is still due")
	}
}

// A principal cannot register the key of a node, which signs only clock statements and
// checkpoints.
func TestNodeKeyIsNobodysKey(t *testing.T) {
	r := world(t)
	for _, key := range []ed25519.PrivateKey{r.node[0], r.cosigner[1]} {
		r.mustRefuse(InvalidTransition, r.threshold(r.keyRegistration("sunny", key)))
	}
}

func TestKeysOfOnePrincipalAtATime(t *testing.T) {
	r := world(t)
	for i := 1; i < MaxKeysPerPrincipal; i++ {
		r.must(r.threshold(r.keyRegistration("sunny", testKey(fmt.Sprint("sunny ", i)))))
	}
	extra := r.keyRegistration("sunny", testKey("sunny one too many"))
	r.mustRefuse(LimitExceeded, r.threshold(extra))
	r.must(r.threshold(&RevokePrincipalKey{Key: keyIDFor(testKey("sunny 1"))}))
	r.must(r.threshold(extra))
}

func TestReplacedKeyEndsAtOnce(t *testing.T) {
	r := world(t)
	b := r.keyRegistration("sunny", testKey("sunny 2"))
	old := keyIDFor(r.people["sunny"])
	b.Replaces = (*[16]byte)(&old)
	r.must(r.threshold(b))
	r.mustRefuse(KeyRevoked, r.sign("sunny", r.reading("m-1", 1, r.now)))
	again := r.keyRegistration("sunny", testKey("sunny 3"))
	again.Replaces = (*[16]byte)(&old)
	r.mustRefuse(InvalidTransition, r.threshold(again))
	other := r.keyRegistration("sunny", testKey("sunny 3"))
	windy := keyIDFor(r.people["windy"])
	other.Replaces = (*[16]byte)(&windy)
	r.mustRefuse(NotFound, r.threshold(other))
}

// With as many admins as the threshold, an admin's key can be replaced by one with the
// scope threshold, but not by one without it.
func TestAdminKeyIsReplacedAtTheThreshold(t *testing.T) {
	r := world(t)
	r.must(r.threshold(&RevokePrincipalKey{Key: keyIDFor(r.people["carol"])}))
	old := keyIDFor(r.people["bob"])
	silent := r.keyRegistration("bob", testKey("bob reads"), "read")
	silent.Replaces = (*[16]byte)(&old)
	r.mustRefuse(InvalidTransition, r.threshold(silent))
	b := r.keyRegistration("bob", testKey("bob 2"))
	b.Replaces = (*[16]byte)(&old)
	r.must(r.threshold(b))
	r.people["bob"] = testKey("bob 2")
	r.must(r.threshold(&Deposit{Account: "treasury", Asset: "BLOCK", Amount: amount(1), Reference: "after"}))
	r.must(r.sign("bob", r.rotation("bob", testKey("bob 3"), 3)))
	r.people["bob-3"] = testKey("bob 3")
	r.mustRefuse(InvalidTransition, r.sign("bob-3", &RevokeKey{Key: keyIDFor(testKey("bob 3"))}))
}

func TestKeysRotateAndEnd(t *testing.T) {
	r := world(t)
	fresh := testKey("sunny 2")
	r.must(r.sign("sunny", r.rotation("sunny", fresh, 2)))
	r.must(r.sign("sunny", r.reading("m-1", 1, r.now)))
	r.pass(2)
	r.mustRefuse(KeyRevoked, r.sign("sunny", r.reading("m-1", 2, r.now)))
	r.people["sunny-2"] = fresh
	r.must(r.sign("sunny-2", r.reading("m-1", 2, r.now)))
	r.must(r.threshold(&RevokePrincipalKey{Key: keyIDFor(fresh)}))
	r.mustRefuse(KeyRevoked, r.sign("sunny-2", r.reading("m-1", 3, r.now+1)))
}

// Signers are shown the result of KeysAfter, so it must be that of the machine for each command about keys.
func TestKeysAfterIsWhatTheRulesDo(t *testing.T) {
	r := world2(t)
	keysOf := func(name string) (keys []Key) {
		r.m.View().AscendKeys(KeyID{}, func(k *Key) bool {
			if k.Principal == name {
				keys = append(keys, Key{ID: k.ID, Principal: k.Principal, Role: k.Role, Scopes: k.Scopes, From: k.From, Until: k.Until})
			}
			return true
		})
		return keys
	}
	check := func(name string, c *Command) {
		t.Helper()
		before := keysOf(name)
		height := r.must(c)[0].Height
		got := KeysAfter(c.Body(), c.KeyIDs[0], Principal{Name: name, Role: genesis.RoleProvider}, before, height)
		slices.SortFunc(got, func(a, b Key) int { return bytes.Compare(a.ID[:], b.ID[:]) })
		if want := keysOf(name); !reflect.DeepEqual(got, want) || reflect.DeepEqual(want, before) {
			t.Errorf("%s: %v, want %v, which differs from %v", c.Name(), got, want, before)
		}
	}
	box, next, spare, first := testKey("box"), testKey("box 2"), testKey("spare"), testKey("gusty")
	r.people["box"] = box
	check("sunny", r.threshold(r.keyRegistration("sunny", box, "read", "submit_reading")))
	check("sunny", r.sign("box", r.rotation("sunny", next, 50)))
	replacement := r.keyRegistration("sunny", spare)
	replacement.Replaces = new([16]byte(keyIDFor(box)))
	check("sunny", r.threshold(replacement))
	check("sunny", r.sign("sunny", &RevokeKey{Key: keyIDFor(next)}))
	check("sunny", r.threshold(&RevokePrincipalKey{Key: keyIDFor(spare)}))
	check("sunny", r.threshold(&RevokePrincipal{Principal: "sunny"}))
	possession := genesis.Possession{Cluster: r.genesis.Cluster, Principal: "gusty", Role: genesis.RoleProvider, Key: publicOf(first)}
	check("gusty", r.threshold(&RegisterPrincipal{Principal: "gusty", Role: possession.Role, PublicKey: possession.Key, Proof: possession.Prove(first)}))
}

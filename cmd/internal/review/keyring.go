package review

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

// A Keyring is all keys that one principal has ever had, according to a node.
type Keyring struct {
	Owner fsm.Principal
	Keys  []fsm.Key // the oldest first

	height  uint64
	now     int64           // unix ms of that height
	genesis *genesis.Signed // may be nil
}

// ErrNoKeys means that a principal does not exist, or that the reader may not see its keys.
var ErrNoKeys = errors.New("the node shows no key of this principal")

// ReadKeyring reads the keys of a principal. g may be nil.
func ReadKeyring(ctx context.Context, node *client.Client, g *genesis.Signed, principal string) (Keyring, error) {
	listed, err := client.ReadAll(ctx, node, api.GetKeys, url.Values{"principal": {principal}})
	if err != nil {
		return Keyring{}, fmt.Errorf("requesting the keys of %s: %w", principal, err)
	}
	status, err := node.Status(ctx)
	if err != nil {
		return Keyring{}, err
	}
	return keyringOf(listed, uint64(status.Height), status.Now, g)
}

// keyringOf converts the answers of nodes. A status is one node's own, so its height may be behind that of the keys.
func keyringOf(listed []api.Key, height uint64, now int64, g *genesis.Signed) (Keyring, error) {
	if len(listed) == 0 {
		return Keyring{}, ErrNoKeys
	}
	ring := Keyring{Owner: fsm.Principal{Name: listed[0].Principal, Role: listed[0].Role}, height: height, now: now, genesis: g}
	for _, k := range listed {
		id, err := envelope.ParseKeyID(k.Key)
		if err != nil {
			return Keyring{}, fmt.Errorf("the node's response: %w", err)
		}
		key := fsm.Key{ID: id, Principal: k.Principal, Role: k.Role, From: uint64(k.From), Until: fsm.NoEnd}
		key.Scopes = slices.DeleteFunc(slices.Clone(k.Scopes), func(scope string) bool { return scope == fsm.ScopeRead })
		if k.Until != nil {
			key.Until = uint64(*k.Until)
		}
		ring.height = max(ring.height, key.From)
		if k.Until != nil && !k.Live {
			ring.height = max(ring.height, key.Until)
		}
		ring.Keys = append(ring.Keys, key)
	}
	slices.SortStableFunc(ring.Keys, func(a, b fsm.Key) int {
		return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.Until, b.Until))
	})
	return ring, nil
}

// Key finds a key by its id.
func (k Keyring) Key(id envelope.KeyID) (fsm.Key, bool) {
	i := slices.IndexFunc(k.Keys, func(key fsm.Key) bool { return key.ID == id })
	if i < 0 {
		return fsm.Key{}, false
	}
	return k.Keys[i], true
}

// IsValid reports whether a key may sign now.
func (k Keyring) IsValid(key fsm.Key) bool { return key.LiveAt(k.height) }

// Valid returns the keys that may sign now.
func (k Keyring) Valid() []fsm.Key { return k.valid(k.Keys) }

// valid returns those of some keys that may sign now.
func (k Keyring) valid(keys []fsm.Key) []fsm.Key {
	return slices.DeleteFunc(slices.Clone(keys), func(key fsm.Key) bool { return !k.IsValid(key) })
}

// HasLastingKey reports whether the end of some key is not set.
func (k Keyring) HasLastingKey() bool {
	return slices.ContainsFunc(k.Keys, func(key fsm.Key) bool { return key.Until == fsm.NoEnd })
}

// CommonRights returns the scopes that each key of the principal has had, also the ended ones.
// same reports whether no key has had more.
func (k Keyring) CommonRights() (scopes []string, same bool) {
	scopes = fsm.RoleScopes(k.Owner.Role)
	for _, key := range k.Keys {
		scopes = slices.DeleteFunc(scopes, func(scope string) bool { return !key.Has(scope) })
	}
	return scopes, !slices.ContainsFunc(k.Keys, func(key fsm.Key) bool { return len(scopesBeyond(key.Scopes, scopes)) > 0 })
}

// scopesBeyond returns the scopes that a limit lacks.
func scopesBeyond(scopes, limit []string) []string {
	return slices.DeleteFunc(slices.Clone(scopes), func(scope string) bool { return slices.Contains(limit, scope) })
}

// RightsText writes scopes as "key list" does.
func RightsText(scopes []string) string {
	return strings.Join(append([]string{fsm.ScopeRead}, scopes...), ", ")
}

// after returns the keyring once the cluster has accepted a payload.
func (k Keyring) after(payload any, signer envelope.KeyID) Keyring {
	k.Keys = fsm.KeysAfter(payload, signer, k.Owner, k.Keys, k.height)
	return k
}

// timeOf returns the earliest time of a future height, in unix ms. It needs the genesis.
func (k Keyring) timeOf(height uint64) int64 {
	return k.now + words.Length(&k.genesis.Genesis, height-min(height, k.height), "block").Milliseconds()
}

// Validity says whether a key is valid, and until when.
func (k Keyring) Validity(key fsm.Key) string {
	switch {
	case !k.IsValid(key):
		return "ended"
	case key.Until == fsm.NoEnd:
		return "valid"
	case k.genesis == nil:
		return fmt.Sprintf("until height %d", key.Until)
	}
	return "until about " + words.Time(k.timeOf(key.Until)/1000*1000)
}

// Successors returns the valid keys that may stem from a key by one rotation or several, the oldest first.
//
// The cluster keeps no link from a key to its successor. But a successor has the same scopes, begins while its
// predecessor is valid, and is registered by nobody else. So the result has every valid successor. It can have more
// keys if the principal has rotated several equal ones, or if the reader may not see the admins' receipts.
func (k Keyring) Successors(ctx context.Context, node *client.Client, key fsm.Key) []fsm.Key {
	registered := k.foundingKeys()
	if len(k.successors(key, registered)) > 0 {
		registered = append(registered, registeredKeys(ctx, node, key.From)...)
	}
	return k.successors(key, registered)
}

// successors is [Keyring.Successors] without the keys that are known to be registered.
func (k Keyring) successors(key fsm.Key, registered []envelope.KeyID) []fsm.Key {
	line := []fsm.Key{key}
	for i := 0; i < len(line); i++ {
		for _, next := range k.Keys {
			if !hasKey(line, next.ID) && mayFollow(line[i], next) && !slices.Contains(registered, next.ID) {
				line = append(line, next)
			}
		}
	}
	return k.valid(line[1:])
}

func hasKey(keys []fsm.Key, id envelope.KeyID) bool {
	return slices.ContainsFunc(keys, func(key fsm.Key) bool { return key.ID == id })
}

// mayFollow reports whether a rotation of one key can have made another.
func mayFollow(old, next fsm.Key) bool {
	if old.Until == fsm.NoEnd || !slices.Equal(old.Scopes, next.Scopes) {
		return false
	}
	return old.From <= next.From && next.From <= old.Until
}

// foundingKeys returns the keys of the principal in the genesis.
func (k Keyring) foundingKeys() (ids []envelope.KeyID) {
	if k.genesis == nil {
		return nil
	}
	for _, p := range k.genesis.Principals {
		if p.Principal == k.Owner.Name {
			ids = words.Each(p.Keys(), func(public [32]byte) envelope.KeyID { return envelope.KeyIDOf(public[:]) })
		}
	}
	return ids
}

// registeredKeys returns keys that the admins have registered from a height on, the newest first. It reads only the newest
// receipts, and ends at a failure: a key that it misses counts as a possible successor.
func registeredKeys(ctx context.Context, node *client.Client, from uint64) (ids []envelope.KeyID) {
	query := url.Values{"kind": {fsm.KindThreshold}, "about": {"command " + fsm.TypeRegisterKey.String()}, "limit": {"50"}}
	page, err := client.Read(ctx, node, api.GetReceiptList, query)
	if err != nil {
		return nil
	}
	receipts, _ := narrow.Each(ctx, page.Receipts, func(ctx context.Context, listed api.ListedReceipt) (*fsm.ThresholdReceipt, error) {
		b, _ := readThresholdReceipt(ctx, node, listed)
		return b, nil
	})
	for _, b := range receipts {
		if b == nil || b.Height < from {
			break
		}
		for _, fact := range b.Facts {
			if id, err := envelope.ParseKeyID(fact.Value); err == nil && fact.Name == "key" {
				ids = append(ids, id)
			}
		}
	}
	return ids
}

// readThresholdReceipt reads a receipt that a node has listed under the kind threshold.
func readThresholdReceipt(ctx context.Context, node *client.Client, listed api.ListedReceipt) (*fsm.ThresholdReceipt, error) {
	one, err := client.Read(ctx, node, api.GetReceipt.Of(listed.Leaf), nil)
	if err != nil {
		return nil, err
	}
	content, err := receipt.Parse(one.Body)
	if err != nil {
		return nil, err
	}
	b, is := content.Body.(*fsm.ThresholdReceipt)
	if !is {
		return nil, fmt.Errorf("%w: leaf %d is no receipt of the admins", client.ErrFalseAnswer, listed.Leaf)
	}
	return b, nil
}

package explorer

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
)

const (
	// maxKeyPages bounds the reads for the list of keys. The API orders keys by ID, so each view needs all of them.
	maxKeyPages = 30

	principalsShown = 25 // of each role
	endedKeysShown  = 2  // of each principal
)

var roleFilters = []filter{
	{"All", ""},
	{"Admins", genesis.RoleAdmin},
	{"Oracles", genesis.RoleOracle},
	{"Auditors", genesis.RoleAuditor},
	{"Payers", genesis.RolePayer},
	{"Providers", genesis.RoleProvider},
}

// keyList is the part of the page Members that has the keys of each principal.
type keyList struct {
	Search  string
	Filters []choice
	Roles   []roleList
	Delayed []api.WaitingCommand
	status  api.Status
}

// roleList is a page of the principals of one role.
type roleList struct {
	Title      string
	Total      api.Uint64
	Principals []principal
	More       string // address of the page with the next ones
}

type principal struct {
	Name, Role   string
	Valid, Ended []api.Key // the newest first
	Earlier      int       // ended keys that are omitted
}

func (v *visit) keyList(f frame) *keyList {
	query := v.request.URL.Query()
	out := &keyList{Search: strings.TrimSpace(query.Get("name")), status: read(v, api.GetStatus, nil)}
	out.Filters = f.filters("/people", "role", query.Get("role"), roleFilters)
	out.Delayed = slices.DeleteFunc(newer(v, api.GetAdminRules, stale()).Waiting, func(w api.WaitingCommand) bool {
		return !strings.HasPrefix(w.Command, "register_") && !strings.HasPrefix(w.Command, "revoke_")
	})
	keys := v.keys()
	for _, role := range roleFilters {
		if chosen := query.Get("role"); chosen != "" && chosen != role.Value {
			continue
		}
		if list := out.list(f, role, keys, query.Get("after")); list.Total > 0 {
			out.Roles = append(out.Roles, list)
		}
	}
	return out
}

// keys reads all keys that the reader may see.
func (v *visit) keys() (keys []api.Key) {
	var page api.Keys
	for range maxKeyPages {
		page = read(v, api.GetKeys, stale("after", page.Next, "limit", "1000"))
		keys = append(keys, page.Keys...)
		if page.Next == "" {
			return keys
		}
	}
	v.lack("all keys", &api.Problem{Cause: "There are too many, so anybody may have further ones.", Recovery: "tallyvault key list shows all."})
	return keys
}

// list returns the principals of a role that match the search, and whose names follow after.
func (l *keyList) list(f frame, role filter, keys []api.Key, after string) roleList {
	owned, search := map[string][]api.Key{}, strings.ToLower(l.Search)
	for _, k := range keys {
		if k.Role == role.Value && strings.Contains(strings.ToLower(k.Principal+" "+k.DisplayName), search) {
			owned[k.Principal] = append(owned[k.Principal], k)
		}
	}
	out := roleList{Title: role.Name, Total: api.Uint64(len(owned))}
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(owned)), func(name string) bool { return name <= after })
	if len(names) > principalsShown {
		names = names[:principalsShown]
		out.More = f.nextPage("/people", "after", names[principalsShown-1], url.Values{"role": {role.Value}, "name": {l.Search}})
	}
	for _, name := range names {
		out.Principals = append(out.Principals, principalOf(owned[name]))
	}
	return out
}

func principalOf(keys []api.Key) principal {
	out := principal{Name: keys[0].Principal, Role: keys[0].Role}
	slices.SortStableFunc(keys, func(a, b api.Key) int { return cmp.Compare(b.From, a.From) })
	for _, k := range keys {
		switch {
		case k.Live:
			out.Valid = append(out.Valid, k)
		case len(out.Ended) < endedKeysShown:
			out.Ended = append(out.Ended, k)
		default:
			out.Earlier++
		}
	}
	return out
}

// Expiry returns the earliest time of a future height, in unix ms.
func (l *keyList) Expiry(height api.Uint64) int64 {
	return l.status.Now + int64(height-min(height, l.status.Height))*l.status.BlockMs
}

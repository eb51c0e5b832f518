package explorer

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/transport/api"
)

// actingPage returns a page with a button for each command. The node lists the keys in pages of 1,000.
func actingPage(a answers, keys []api.Key, path string) string {
	c := Config{Clock: time.Now, FormToken: func(*http.Request) string { return "t" }}
	c.ButtonFor = func(command string, _ api.Reader) (Button, bool) {
		return Button{Title: command, Path: "/" + strings.ReplaceAll(command, " ", "_")}, true
	}
	c.Read = func(ctx context.Context, path string, query url.Values) ([]byte, error) {
		if path != string(api.GetKeys) {
			return a.read(ctx, path, query)
		}
		from, _ := strconv.Atoi(query.Get("after"))
		page := api.Keys{Keys: keys[from:]}
		if len(page.Keys) > 1000 {
			page.Keys, page.Next = page.Keys[:1000], strconv.Itoa(from+1000)
		}
		return json.Marshal(page)
	}
	w := httptest.NewRecorder()
	New(c).ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
	return w.Body.String()
}

func peopleAnswers(name, role string) answers {
	a := paymentAnswers()
	a["/v1/reader"] = api.Reader{Principal: name, Role: role, Everything: true}
	a["/v1/status"] = api.Status{Height: 100, Now: time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli(), BlockMs: 500}
	return a
}

func TestPeopleShowsKeysAndTheReadersActions(t *testing.T) {
	keys := []api.Key{
		{Key: "a1", Principal: "ann", Role: "admin", Live: true},
		{Key: "b1", Principal: "ida", Role: "auditor", Live: true, DisplayName: hostile},
		{Key: "c1", Principal: "sunny", Role: "provider", Live: true, Scopes: []string{"read", "submit_reading"}, Until: new(api.Uint64(7300))},
		{Key: "d1", Principal: "gone", Role: "payer", Until: new(api.Uint64(5))},
	}
	admin := actingPage(peopleAnswers("ann", "admin"), keys, "/people")
	auditor := actingPage(peopleAnswers("ida", "auditor"), keys, "/people")
	contains(t, admin, "<b>ann</b>, admin", "read, submit_reading", "1 Jan 2027, 01:00", "No valid key")
	for text, want := range map[string][2]bool{
		"revoke_b1": {true, true}, "revoke_c1": {true}, "replaces_c1": {true}, "provider_remove_sunny": {true},
		"remove_ann": {}, "revoke_d1": {}, "<img": {},
	} {
		if got := [2]bool{strings.Contains(admin, text), strings.Contains(auditor, text)}; got != want {
			t.Errorf("%s is shown to the admin and the auditor: %v, want %v", text, got, want)
		}
	}
}

func TestPeopleWithThousandsOfProviders(t *testing.T) {
	var keys []api.Key
	for i := range maxKeyPages*1000 + 1 {
		keys = append(keys, api.Key{Key: fmt.Sprint("k", i), Principal: fmt.Sprintf("p%04d", i%3000), Role: "provider", Live: true})
	}
	a, some := peopleAnswers("ann", "admin"), keys[:3001]
	contains(t, actingPage(a, some, "/people"), "3,000", ">k0<", ">k3000<", "after=p0024")
	contains(t, actingPage(a, some, "/people?role=provider&after=p0024"), ">k25<", "after=p0049")
	contains(t, actingPage(a, some, "/people?name=P2999"), ">k2999<")
	contains(t, actingPage(a, keys, "/people"), "could not read all keys")
}

func TestMembersHasProvidersPayersAndKeys(t *testing.T) {
	keys := []api.Key{{Key: "c1", Principal: "sunny", Role: "provider", Live: true}}
	a := peopleAnswers("ann", "admin")
	a[string(api.GetProviders)] = api.Providers{Providers: []api.Provider{{Provider: "sunny", DisplayName: "Sunny Roofs", Active: true, Available: "41250"}}}
	a[string(api.GetPayers)] = api.Payers{Count: 1, Payers: []api.Payer{{Payer: "city", Balance: "0", Receivable: "1200"}}}
	has := func(path string) [3]bool {
		page := actingPage(a, keys, path)
		contains(t, page, "<h1>Members</h1>", `aria-current="page">Members<`)
		return [3]bool{strings.Contains(page, "412.50 EUR"), strings.Contains(page, "owes 12.00 EUR"), strings.Contains(page, ">c1<")}
	}
	for path, want := range map[string][3]bool{"/members": {true, true}, "/providers": {true}, "/payers": {false, true}, "/people": {2: true}} {
		if got := has(path); got != want {
			t.Errorf("%s has the provider, the payer and the key: %v, want %v", path, got, want)
		}
	}
	for role, want := range map[string][3]bool{"provider": {true, false, true}, "payer": {false, true, true}, "oracle": {2: true}} {
		a["/v1/reader"] = api.Reader{Principal: "sunny", Role: role}
		if got := has("/members"); got != want {
			t.Errorf("a %s sees the provider, the payer and the key: %v, want %v", role, got, want)
		}
	}
}

package explorer

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/transport/api"
)

func TestAPrincipalHasOneNameOnAPage(t *testing.T) {
	a := peopleAnswers("ann", "admin")
	a["/v1/reader"] = api.Reader{Principal: "ann", DisplayName: "Ann Berg", Role: "admin", Everything: true}
	a[string(api.GetAdminRules)] = api.AdminRules{Names: []api.Name{{Object: "admin/ben", DisplayName: "Ben Carter"}, {Object: "payee/city", DisplayName: "A payee"}}}
	a["/v1/explain/it"] = api.Explanation{
		Object:   "reading/energy/7",
		Sentence: "It was sent by Sunny Roofs (sunny)",
		Dispute:  &api.Dispute{Opener: "sunny", OpenerName: "Sunny Roofs"},
		Waits:    []api.Wait{{Sentence: "waits for Ben Carter (ben)", Who: []string{"admin/ann", "admin/ben", "provider/sunny", "payer/city"}}},
	}
	page := actingPage(a, nil, "/find?q=it")
	contains(t, page, "<b>Ann Berg</b>, admin", "sent by Sunny Roofs<", "waits for Ben Carter<", "Ann Berg, Ben Carter, Sunny Roofs or city")
	for _, id := range []string{"ann", "ben", "sunny"} {
		if strings.Contains(page, id) {
			t.Errorf("the page also has the ID %s", id)
		}
	}
}

func TestAnAccountIsCalledAsItsOwner(t *testing.T) {
	f := frame{names: displayNames{"city": "City Utility"}}
	if got := f.withOwners("Credit 5.00 EUR to payer/city. Not to payer/city-2"); got != "Credit 5.00 EUR to City Utility. Not to payer/city-2" {
		t.Error(got)
	}
}

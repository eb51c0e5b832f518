package explorer

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

func TestAPaymentShowsItsPostedRollback(t *testing.T) {
	a := paymentAnswers()
	d := a["/v1/treasury/disbursements/"+paymentID].(api.OneDisbursement)
	d.Status = "executed"
	a["/v1/treasury/disbursements/"+paymentID] = d
	admin := api.Reader{Principal: "ben", Role: "admin", Everything: true}
	own := []string{"disbursement/" + paymentID}
	for name, tt := range map[string]struct {
		reader                 api.Reader
		posted                 Posted
		shown, offersOwn, calm bool
	}{
		"it waits":        {admin, Posted{Objects: own, MayDecline: true}, true, false, false},
		"declined":        {admin, Posted{Objects: own}, true, true, false},
		"another payment": {admin, Posted{Objects: []string{"disbursement/cd"}}, false, true, true},
		"a voter":         {api.Reader{Treasury: true}, Posted{Objects: own}, false, true, false},
	} {
		a["/v1/reader"] = tt.reader
		tt.posted.ID, tt.posted.Command = "5a", "rollback"
		posted := func(context.Context, phrase.Money) ([]Posted, error) { return []Posted{tt.posted}, nil }
		w := httptest.NewRecorder()
		New(Config{Read: a.read, ReadPosted: posted, Clock: time.Now}).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/payments/"+paymentID, nil))
		for text, want := range map[string]bool{`id="posted-5a"`: tt.shown, "To roll it back": tt.offersOwn, "Nobody has to": tt.calm} {
			if strings.Contains(w.Body.String(), text) != want {
				t.Errorf("%s: want %t for %q", name, want, text)
			}
		}
	}
}

func TestStandingOfAPostedCommand(t *testing.T) {
	p := Posted{ID: "5a", Signers: []string{"ann", "eve"}, Missing: 1, Remarks: "It ends soon."}
	contains(t, signedIn(anAdmin, quietCluster(), nil, p), "Signed by ann and eve; waits for 1 more admin. It ends soon.")
	p.Waits = true
	contains(t, signedIn(anAdmin, quietCluster(), nil, p), "Signed by ann and eve. It ends soon.")
	contains(t, signedIn(anAdmin, quietCluster(), nil, Posted{ID: "5a", Standing: "As its program says."}), "As its program says.")
}

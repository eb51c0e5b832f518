package review

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/transport/client"
)

func TestAPaymentWithAFalseAmountIsNotCompared(t *testing.T) {
	s := stageAfter(t, "do admins set_budget amount=500 epochs=9", "do ann propose title=Roof destination=provider/sunny amount=777 as=roof")
	q := s.request("open disbursement=roof")
	q.Node = s.rewritten(`"amount":"777"`, `"amount":"7.77"`)
	found := must(Check(t.Context(), q)).Findings
	if len(found) == 0 || !strings.Contains(found[0].Text, "NOT COMPARED") {
		t.Errorf("got %v", found)
	}
}

// rewritten returns a client of a node whose answers have one text in place of another.
func (s *stage) rewritten(old, next string) *client.Client {
	node := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer := httptest.NewRecorder()
		s.server.ServeHTTP(answer, r)
		w.WriteHeader(answer.Code)
		io.WriteString(w, strings.ReplaceAll(answer.Body.String(), old, next))
	}))
	s.t.Cleanup(node.Close)
	c := must(client.Dial(client.Config{
		URLs: []string{node.URL}, CA: s.authority, Key: keyOf("ann"), Cluster: s.genesis.ClusterID(), NoRetry: true, Patience: time.Hour, Timeout: time.Hour,
	}))
	s.t.Cleanup(c.Close)
	return c
}

package review

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/client"
)

func TestNobodySignsWhatAProxyWillRefuse(t *testing.T) {
	for _, c := range []struct {
		status int
		goal   Goal
		stops  bool
	}{
		{http.StatusForbidden, ToPost, true},
		{http.StatusProxyAuthRequired, ToSubmit, true},
		{http.StatusForbidden, ToFile, false},
		{http.StatusBadGateway, ToPost, false}, // the node may come back
	} {
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(c.status) }))
		t.Cleanup(proxy.Close)
		for name, value := range map[string]string{"HTTPS_PROXY": proxy.URL, "NO_PROXY": ""} {
			t.Setenv(name, value)
			t.Setenv(strings.ToLower(name), value)
		}
		node, err := client.Dial(client.Config{URLs: []string{"https://node.test"}, NoRetry: true})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(node.Close)
		r := &reviewer{Request: Request{Node: node, Goal: c.goal, Keys: []envelope.KeyID{{1}}}}
		if err := r.readAdmins(t.Context()); (err != nil) != c.stops {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

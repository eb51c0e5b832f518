package committee

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"
)

func TestStepDownPrintsTheNewLeader(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, "node-b\n")
	}))
	defer node.Close()
	for flag, want := range map[string]string{
		"--json=false": "node-b leads\n",
		"--json":       "{\n  \"leader\": \"node-b\"\n}\n",
	} {
		var out strings.Builder
		app := cli.App{Writer: &out, Commands: []*cli.Command{NodeStepDownCommand()}}
		err := app.Run([]string{"tallyvault", "step-down", "--ops-addr", node.Listener.Addr().String(), flag})
		if err != nil || out.String() != want {
			t.Errorf("with %s: got %q, %v; want %q", flag, out.String(), err, want)
		}
	}
}

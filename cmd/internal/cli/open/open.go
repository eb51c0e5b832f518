// Package open has the command that serves the web UI and its forms on the user's own computer.
package open

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/explorer"
)

// Command returns "tallyvault open". nested runs the verbs that its forms begin.
func Command(nested shell.Nested) *cli.Command {
	return &cli.Command{
		Name:      "open",
		Usage:     "open the web UI, to view the cluster and act with your key",
		ArgsUsage: "[OBJECT]",
		Description: `Serves the web UI on this computer until you press Ctrl-C, and opens it in your browser. There
you can vote, veto and approve, and do the routine tasks of your role. Your key stays in the CLI,
which shows you what it will sign. Only the browser that it opens can act. Without a quorum, the
web UI shows the last state of a running node.

OBJECT is anything that "tallyvault explain" accepts, such as a provider, a payment, the
reference of a bank transfer or the number of a receipt.

   tallyvault open --key ann.key --genesis genesis.json
   tallyvault open sunny --key sunny.key --genesis genesis.json

If no cluster is saved or passed, "tallyvault open" on a terminal starts a setup in the browser:
choose the genesis, create or choose a key, and save the file for the admins. The genesis and the
key are saved as by "tallyvault use". A browser that can act asks for the passphrase of the saved
key; for another --key, you type it on the terminal.

With --read-only or --no-browser, the web UI is read-only. --no-browser --act prints a single-use
address, and the browser that opens it can act.

--link prints a link to a node's web UI instead, for another computer or a phone. The link works
once, within 5 minutes. That browser can then read with the permissions of your key for 8 hours,
or until the key is revoked.`,
		Flags: append([]cli.Flag{
			&cli.BoolFlag{Name: "link", Usage: "print a link to a node's web UI"},
			&cli.BoolFlag{Name: "no-browser", Usage: "only print the address"},
			&cli.BoolFlag{Name: "act", Usage: "with --no-browser: let the first browser that opens the address act (on the command line only)"},
			&cli.BoolFlag{Name: "read-only", Usage: "make the web UI read-only"},
			&cli.BoolFlag{Name: "plain-address", Usage: "with --read-only, in a demo or trial: put no secret into the address"},
			&cli.StringFlag{Name: "listen", Value: "127.0.0.1:0", Usage: "loopback `ADDRESS` of the web UI"},
			shell.ReaderKeyFlag(), shell.RowsFlag(),
		}, shell.ClusterFlags()...),
		Before: shell.NeedsAnd(checkOpen),
		Action: func(c *cli.Context) error { return open(c, nested) },
	}
}

func open(c *cli.Context, nested shell.Nested) error {
	ctx, stop := shell.UntilHangup(c.Context) // a closed terminal lets a signed command be sent
	defer stop()
	c.Context = ctx
	if c.Bool("link") {
		return printLink(c)
	}
	g, err := shell.OptionalGenesis(c)
	if err != nil {
		return err
	}
	address, err := loopback(c.String("listen"))
	if err != nil {
		return err
	}
	prefix, err := pagesPrefix(c.Bool("plain-address"), g)
	if err != nil {
		return err
	}
	first := prefix + "/"
	if c.NArg() == 1 {
		first += "find?" + url.Values{"q": {c.Args().First()}}.Encode()
	}
	own := newOwnPages(c, prefix, nested)
	defer own.close()
	pages, err := own.begin(c, first)
	if err != nil {
		return err
	}
	listener, err := new(net.ListenConfig).Listen(c.Context, "tcp", address)
	if err != nil {
		return fmt.Errorf("serving the web UI: %w", err)
	}
	site := "http://" + listener.Addr().String()
	shown := site + first
	door := newEntrance(shown)
	if own.guard != nil {
		door.admit = own.guard.Admit
	}
	server := &http.Server{Handler: guard(listener.Addr().String(), prefix, door, pages), ReadHeaderTimeout: 5 * time.Second}
	go func() {
		<-c.Context.Done()
		_ = server.Close() // nothing is lost
	}()
	defer lead(c, site+door.path, shown)()
	if err := server.Serve(ownListener{listener, c}); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serving the web UI: %w", err)
	}
	return nil
}

// access reads for the pages, and renews their token. After a declined touch, only the reader requests the next one: an open
// page reads every few seconds.
type access struct {
	node     *client.Client
	genesis  *genesis.Signed
	timeout  time.Duration
	declined atomic.Pointer[api.Problem]
}

// renew signs a token if one is due. Its time counts for no read.
func (a *access) renew() error {
	if a.declined.Load() == nil {
		if _, err := a.node.Token(); err != nil {
			a.declined.Store(&api.Problem{Status: http.StatusFailedDependency, Cause: "Your key did not sign.", Detail: err.Error(), Recovery: "Reading takes a signature every four minutes. Reload the page to sign again."})
		}
	}
	if why := a.declined.Load(); why != nil {
		return why
	}
	return nil
}

// watch lets each request try again, unless a script of a page has made it.
func (a *access) watch(pages http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Sec-Fetch-Dest") != "empty" {
			a.declined.Store(nil)
		}
		pages.ServeHTTP(w, r)
	})
}

// read is the Read of the pages.
func (a *access) read(ctx context.Context, path string, query url.Values) ([]byte, error) {
	if err := a.renew(); err != nil {
		return nil, err
	}
	ctx, cancel := transfer.WithTimeout(ctx, a.timeout)
	defer cancel()
	body, err := a.node.GetBytes(ctx, path, query)
	if no, refused := errors.AsType[*client.Refused](err); refused {
		return nil, shell.PageRefusal{Refused: no}
	}
	if _, busy := errors.AsType[*api.Problem](err); !busy && errors.Is(err, client.ErrUnavailable) {
		err = noAnswerOnPage(err)
	}
	return body, err
}

// noAnswerOnPage returns the failure of all nodes with the words and the next step that commands print.
func noAnswerOnPage(err error) error {
	text, next := words.Cause(err)
	return fmt.Errorf("%w: %w", explorer.ErrNoAnswer, &api.Problem{
		Status:   http.StatusBadGateway,
		Cause:    "No node is reachable.",
		Detail:   strings.TrimPrefix(text, client.ErrUnavailable.Error()+": "),
		Recovery: strings.TrimSpace(next + " This page retries automatically."),
	})
}

// printLink prints a link that signs a browser in at a node.
func printLink(c *cli.Context) error {
	node, err := dialForPages(c)
	if err != nil {
		return err
	}
	defer node.Close()
	ctx, cancel := shell.TimeLimit(c.Context, c)
	defer cancel()
	link, at, err := node.SessionLink(ctx)
	if err != nil {
		return err
	}
	if u, err := url.Parse(at); err != nil || api.IsLoopback(u.Hostname()) {
		return shell.WithAdvice(fmt.Errorf("%s leads to this computer only, and a browser cannot sign in there", at),
			"Here, run tallyvault open without --link. For another computer, name the node with --api https://NAME:PORT.")
	}
	shell.PrintMessage(c, "This link works once, until %s. The browser that opens it can read what your key can read.\n", time.UnixMilli(link.Until).Format("15:04"))
	return shell.Printf(c, "%s%s\n", at, link.Path)
}

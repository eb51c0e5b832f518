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
		Usage:     "show the cluster in your browser, and decide there with your key",
		ArgsUsage: "[OBJECT]",
		Description: `Serves the pages on this computer until you press Ctrl-C, and opens them in your browser.
There you can vote, veto and approve, and the page Tasks has the routine work of your role. Your
key stays in this program, which shows you what it will sign. Only the browser that it opens can
act. While too few nodes run, the pages show the last state of a node that runs.
OBJECT is anything that "tallyvault explain" accepts, such as a provider, a payment, the
reference of a bank transfer or the number of a receipt.

   tallyvault open --key ann.key --genesis genesis.json
   tallyvault open sunny --key sunny.key --genesis genesis.json

If no cluster is saved or given, "tallyvault open" on a terminal begins with a first start in
the browser: choose the genesis, create or choose a key, and save the file for the admins. Both
are saved as by "tallyvault use". A browser that can act asks for the passphrase of the saved
key; that of another --key is typed on the terminal.

With --read-only or --no-browser, the pages only show. --no-browser --act prints an address
that works once, and the browser that opens it can act.

With --link, it prints a link to the pages of a node instead, for another computer or a
telephone. The link works once, for 5 minutes; the browser can then read with the rights of
your key for 8 hours. Revoking the key ends that.`,
		Flags: append([]cli.Flag{
			&cli.BoolFlag{Name: "link", Usage: "print a link to the pages of a node"},
			&cli.BoolFlag{Name: "no-browser", Usage: "only print the address"},
			&cli.BoolFlag{Name: "act", Usage: "with --no-browser: let the first browser that opens the address act (on the command line only)"},
			&cli.BoolFlag{Name: "read-only", Usage: "let no browser act"},
			&cli.BoolFlag{Name: "plain-address", Usage: "with --read-only, in a demo or trial: put no secret into the address"},
			&cli.StringFlag{Name: "listen", Value: "127.0.0.1:0", Usage: "loopback `ADDRESS` for the pages"},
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
		return fmt.Errorf("serving the pages: %w", err)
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
		return fmt.Errorf("serving the pages: %w", err)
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
			a.declined.Store(&api.Problem{Status: http.StatusFailedDependency, Cause: "Your key did not sign.", Detail: err.Error(), Recovery: "Reading takes a signature every four minutes. Load the page again to give it."})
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
		Cause:    "No node answers.",
		Detail:   strings.TrimPrefix(text, client.ErrUnavailable.Error()+": "),
		Recovery: strings.TrimSpace(next + " This page tries again by itself."),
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

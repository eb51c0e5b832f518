package status

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os/exec"
	"runtime"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/explorer"
)

func OpenCommand() *cli.Command {
	return &cli.Command{
		Name:      "open",
		Usage:     "show the cluster as pages in your browser, with the rights of your key",
		ArgsUsage: "[OBJECT]",
		Description: `Serves the pages on this computer until you press Ctrl-C, and opens them in your browser.
Your key stays in this program: a page never sees it. The pages only show, and each has the
command for the next step. While too few nodes run, they show the last state of a node that runs.
OBJECT is anything that "tallyvault explain" accepts, such as a provider, a payment, the
reference of a bank transfer or the number of a receipt.

   tallyvault open --key ann.key --genesis genesis.json
   tallyvault open sunny --key sunny.key --genesis genesis.json

With --link, it prints a link to the pages of a node instead, for another computer or a
telephone. The link works once, for 5 minutes; the browser can then read with the rights of
your key for 8 hours. Revoking the key ends that.`,
		Flags: append([]cli.Flag{
			&cli.BoolFlag{Name: "link", Usage: "print a link to the pages of a node"},
			&cli.BoolFlag{Name: "no-browser", Usage: "only print the address"},
			&cli.StringFlag{Name: "listen", Value: "127.0.0.1:0", Usage: "loopback `ADDRESS` for the pages"},
			shell.ReaderKeyFlag(),
		}, shell.ClusterFlags()...),
		Action: open,
	}
}

func open(c *cli.Context) error {
	// A page says at once that no node answers, and then tries again by itself.
	node, err := shell.DialReader(c, client.Config{URLs: c.StringSlice("api"), NoRetry: true})
	if err != nil {
		return err
	}
	defer node.Close()
	if c.Bool("link") {
		return printLink(c, node)
	}
	g, err := shell.OptionalGenesis(c)
	if err != nil {
		return err
	}
	name := "Tallyvault"
	if g != nil {
		name = g.Name
	}
	address, err := loopback(c.String("listen"))
	if err != nil {
		return err
	}
	listener, err := new(net.ListenConfig).Listen(c.Context, "tcp", address)
	if err != nil {
		return fmt.Errorf("serving the pages: %w", err)
	}
	// Pages of other sites can send requests to this address too, so the path is a secret.
	prefix := "/" + rand.Text()
	pages := explorer.New(explorer.Config{Genesis: g, Name: name, Prefix: prefix, Own: true, Clock: time.Now, Read: readThrough(node)})
	site := "http://" + listener.Addr().String()
	shown := site + prefix + "/"
	if c.NArg() == 1 {
		shown += "find?" + url.Values{"q": {c.Args().First()}}.Encode()
	}
	door := newEntrance(shown)
	server := &http.Server{Handler: guard(listener.Addr().String(), prefix, door, pages), ReadHeaderTimeout: 5 * time.Second}
	go func() {
		<-c.Context.Done()
		_ = server.Close() // nothing is lost
	}()
	shell.PrintMessage(c, "The pages are at %s\nPress Ctrl-C to end.\n", shown)
	if !c.Bool("no-browser") {
		openBrowser(c.Context, site+door.path)
	}
	if err := server.Serve(ownListener{listener}); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serving the pages: %w", err)
	}
	return nil
}

// pageTimeout bounds a read for a page.
const pageTimeout = 5 * time.Second

// readThrough reads for the pages through a client.
func readThrough(node *client.Client) func(context.Context, string, url.Values) ([]byte, error) {
	return func(ctx context.Context, path string, query url.Values) ([]byte, error) {
		ctx, cancel := context.WithTimeout(ctx, pageTimeout)
		defer cancel()
		body, err := node.GetBytes(ctx, path, query)
		if no, refused := errors.AsType[*client.Refused](err); refused {
			return nil, shell.PageRefusal{Refused: no}
		}
		if _, busy := errors.AsType[*api.Problem](err); !busy && errors.Is(err, client.ErrUnavailable) {
			err = fmt.Errorf("%w: %w", explorer.ErrNoAnswer, err)
		}
		return body, err
	}
}

// openBrowser opens an address, if it finds a browser.
func openBrowser(ctx context.Context, address string) {
	program := map[string][]string{"darwin": {"open"}, "windows": {"rundll32", "url.dll,FileProtocolHandler"}}[runtime.GOOS]
	if program == nil {
		program = []string{"xdg-open"}
	}
	command := exec.CommandContext(ctx, program[0], append(program[1:], address)...) //nolint:gosec // our own address
	if command.Start() == nil {
		go func() { _ = command.Wait() }() // the address is printed too
	}
}

// printLink prints a link that signs a browser in at a node.
func printLink(c *cli.Context, node *client.Client) error {
	ctx, cancel := context.WithTimeout(c.Context, c.Duration("timeout"))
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

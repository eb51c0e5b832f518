package open

import (
	"context"
	"net/http"
	"net/url"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/settings"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/welcome"
	"github.com/tallyvault/tallyvault/cmd/internal/office/desk"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/explorer"
)

// ownPages serves the pages of "tallyvault open" with its present key. The key may come after the browser, and may be
// replaced. The desk and its actions stay.
type ownPages struct {
	prefix  string
	guard   *desk.Guard // nil if the pages only show
	actions *desk.Desk  // the same
	present atomic.Pointer[keyPages]
}

// keyPages has the parts of the pages that depend on the key and the genesis.
type keyPages struct {
	c       *cli.Context // names both
	access  *access
	posted  *postedList
	handler http.Handler
}

func newOwnPages(c *cli.Context, prefix string, nested shell.Nested) *ownPages {
	o := &ownPages{prefix: prefix}
	if !mayAct(c) {
		return o
	}
	o.guard = desk.NewGuard(prefix)
	o.actions = desk.New(c.Context, o.guard, verbs{o, nested})
	return o
}

func (o *ownPages) close() {
	if o.actions != nil {
		o.actions.Close()
	}
}

// isFirstStart reports whether a person has started open without a cluster, or without one of her saved files.
// A script gets a usage error instead.
func isFirstStart(c *cli.Context) bool {
	isChosen := func(flag string) bool {
		return c.IsSet(flag) && (shell.MissingSaved(c) == nil || !shell.IsSaved(c, flag))
	}
	switch {
	case isChosen("genesis"), isChosen("api"), c.IsSet("key"), c.Bool("link"), c.Bool("read-only"):
		return false
	case c.Bool("no-browser"):
		return c.Bool("act")
	}
	return shell.OnTerminal(c.App.Writer) && shell.OnTerminal(c.App.ErrWriter)
}

// begin returns the handler of all pages. It connects at once, unless the browser has to give or to open the key.
func (o *ownPages) begin(c *cli.Context, first string) (http.Handler, error) {
	laterStart := mayAct(c) && welcome.TakesSavedKey(c)
	if !isFirstStart(c) && !laterStart {
		return o, o.connect(c)
	}
	return welcome.New(c, welcome.Config{Guard: o.guard, Prefix: o.prefix, First: first, Connect: o.connect, Read: o.read, Pages: o})
}

// dialForPages returns a client that makes one attempt. A page says at once that no node answers, and then tries again
// by itself.
func dialForPages(c *cli.Context) (*client.Client, error) {
	return shell.DialReader(c, shell.OneAttempt(c, c.StringSlice("api")...))
}

// connect makes the key and the genesis of c the present ones.
func (o *ownPages) connect(c *cli.Context) error {
	node, err := dialForPages(c) // its connections belong to the command
	if err != nil {
		return err
	}
	g, err := shell.OptionalGenesis(c)
	if err != nil {
		return err
	}
	name := "Tallyvault"
	if g != nil {
		name = g.Name
	}
	node.Connect(c.Context) // while the browser starts
	access := &access{node: node, genesis: g, timeout: c.Duration("timeout")}
	posted := &postedList{ctx: c.Context, read: (&postedMemory{access: access}).posted}
	config := explorer.Config{Genesis: g, Name: name, Prefix: o.prefix, Own: true, Clock: time.Now, Read: o.read, ReadPosted: posted.current}
	config.Complete = func(command string) string { return shell.WithOwnFlags(c, command) }
	var pages http.Handler
	if o.actions != nil {
		config.FormToken, config.Notice = o.guard.FormToken, o.actions.Notice
		config.ButtonFor, config.ButtonsOn = desk.ButtonFor, desk.ButtonsOn
		pages = o.actions.Handler(explorer.New(config))
	} else {
		pages = explorer.New(config)
	}
	o.present.Store(&keyPages{c: c, access: access, posted: posted, handler: access.watch(pages)})
	return nil
}

// useKey goes on with another key file. Without a passphrase, it has that of the present one. If the present key is
// the saved one, the new key is saved in its place.
func (o *ownPages) useKey(path, passphrase string) error {
	old := o.present.Load().c
	next := shell.As(old, shell.Identity{Genesis: old.String("genesis"), Key: path, Passphrase: passphrase})
	if err := o.connect(next); err != nil {
		return err
	}
	saved, err := settings.ReadSaved()
	if err != nil {
		return shell.DamagedFile(err)
	}
	oldPath, err := filepath.Abs(old.String("key"))
	if err != nil {
		return err
	}
	if oldPath != saved.Key || !shell.IsSavedGenesis(old, saved, old.String("genesis")) {
		return nil
	}
	return shell.SaveKey(next)
}

// read reads with the present key, also for a page that began with an earlier one.
func (o *ownPages) read(ctx context.Context, path string, query url.Values) ([]byte, error) {
	return o.present.Load().access.read(ctx, path, query)
}

// ServeHTTP implements http.Handler.
func (o *ownPages) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	o.present.Load().handler.ServeHTTP(w, r)
}

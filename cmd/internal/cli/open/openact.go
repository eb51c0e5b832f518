package open

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/settings"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/desk"
	"github.com/tallyvault/tallyvault/cmd/internal/office/forms"
)

func checkOpen(c *cli.Context) error {
	switch {
	case shell.MissingSaved(c) != nil && !isFirstStart(c):
		return shell.MissingSaved(c)
	case c.Bool("plain-address") && !c.Bool("read-only"):
		return shell.Usage("--plain-address needs --read-only: only a secret address may act with your key")
	case !c.Bool("act"), isFirstStart(c):
		return nil
	case c.Bool("read-only"):
		return shell.Usage("pass --act or --read-only, not both")
	case c.Bool("link"):
		return shell.Usage("--act does not work with --link: a node's web UI has no key, and is read-only")
	}
	return shell.RequireFlags(c, "key", "genesis")
}

// mayAct reports whether a browser gets the right to act.
func mayAct(c *cli.Context) bool {
	return (c.IsSet("key") || isFirstStart(c)) && !c.Bool("read-only") && (c.Bool("act") || !c.Bool("no-browser"))
}

// verbs runs the verbs of forms with the cluster and the key of open. It implements [desk.Program].
type verbs struct {
	pages  *ownPages
	nested shell.Nested
}

// dialog is the [shell.Dialog] of one form.
type dialog struct {
	*desk.Action
	pages      *ownPages
	passphrase string
}

// UseKey implements [shell.Dialog].
func (d dialog) UseKey(path string) error { return d.pages.useKey(path, d.passphrase) }

// NewPassphrase implements [shell.Dialog].
func (d dialog) NewPassphrase() string { return d.passphrase }

// Run implements [desk.Program].
func (v verbs) Run(ctx context.Context, a *desk.Action, line forms.Line) int {
	c := v.pages.present.Load().c
	shared := map[string][]string{
		"genesis": {c.String("genesis")}, "key": {c.String("key")}, "timeout": {c.Duration("timeout").String()},
		"api": c.StringSlice("api"), "via": c.StringSlice("via"),
	}
	if rows := c.Uint("rows-per-command"); rows > 0 {
		shared["rows-per-command"] = []string{fmt.Sprint(rows)}
	}
	var flags []string
	for _, flag := range v.command(line.Words).Flags {
		name := flag.Names()[0]
		for _, value := range shared[name] {
			flags = append(flags, "--"+name+"="+value)
		}
	}
	args := slices.Concat([]string{"tallyvault"}, line.Words, flags, []string{"--"}, line.Arguments)
	defer v.pages.present.Load().posted.outdated.Store(true)
	return v.nested(shell.Within(ctx, c), args, dialog{a, v.pages, line.Passphrase})
}

// Usage implements [desk.Program].
func (v verbs) Usage(verb []string, flag string) string {
	for _, f := range v.command(verb).Flags {
		if documented, is := f.(cli.DocGenerationFlag); is && f.Names()[0] == flag {
			return strings.ReplaceAll(documented.GetUsage(), "`", "")
		}
	}
	return ""
}

// HasSaved implements [desk.Program].
func (v verbs) HasSaved(flag string) bool {
	c := v.pages.present.Load().c
	saved, err := settings.ReadSaved()
	return err == nil && len(saved.Values(flag)) > 0 && shell.IsSavedGenesis(c, saved, c.String("genesis"))
}

// Complete implements [desk.Program].
func (v verbs) Complete(command string) string {
	return shell.WithOwnFlags(v.pages.present.Load().c, command)
}

// command returns the command that the first words name.
func (v verbs) command(words []string) *cli.Command {
	return shell.ParsePrinted(v.pages.present.Load().c.App.Commands, " "+strings.Join(words, " ")).Command
}

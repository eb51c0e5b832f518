package signing

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// Doomed is the reasons why the cluster would refuse commands that somebody is about to sign.
type Doomed struct {
	Name    string // of the commands
	Reasons []Reason
}

// Reason is one of them.
type Reason struct {
	Command int // its place among those that were checked together, from 0
	Row     int // in its list, from 1; 0 if the reason is in no list
	Text    string
	refusal *fsm.Refusal
}

func (d *Doomed) Error() string {
	return fmt.Sprintf("the cluster would refuse %s: %s", d.Name, d.List(func(r Reason) string { return fmt.Sprint("row ", r.Row) }))
}

// List writes the first reasons, each on a line. place names a row.
func (d *Doomed) List(place func(Reason) string) string {
	var lines []string
	for _, r := range d.Reasons[:min(len(d.Reasons), ShownProblems)] {
		if r.Row > 0 {
			r.Text = place(r) + ": " + r.Text
		}
		lines = append(lines, r.Text)
	}
	if more := len(d.Reasons) - ShownProblems; more > 0 {
		lines = append(lines, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(lines, "\n")
}

// ShownProblems of one file or command are named.
const ShownProblems = 20

// precheck makes the checks of the cluster that a client can make. The commands have so many signatures already.
func (r *review) precheck(ctx context.Context, signatures int) error {
	c, g, parsed := r.c, r.g, r.list
	single := parsed[0].Header() != nil
	last := ModeOf(c).Sends() && (single || c.Bool("submit") || g != nil && signatures+len(c.StringSlice("key")) >= int(cmp.Or(r.admins.Threshold, g.AdminThreshold)))
	if last && c.Bool("json") { // Nobody waits in vain, and a program needs the cluster's own answer.
		return nil
	}
	d := &Doomed{Name: parsed[0].Name()}
	for i, one := range parsed {
		if flaw := fsm.CheckForm(one.Body(), g); flaw != nil {
			d.Reasons = append(d.Reasons, Reason{i, flaw.Row, words.Flaw(flaw), flaw.Refusal})
		}
	}
	if len(d.Reasons) == 0 && g != nil {
		known := &register{review: *r, last: last && !single, lenient: ModeOf(c).Sends() && !last && !words.NeedsRules2(parsed[0].Body())}
		d.Reasons = append(known.check(ctx), r.tooFewAdmins()...)
		if last {
			d.Reasons = append(d.Reasons, r.tooEarly(ctx)...)
		}
	}
	switch {
	case len(d.Reasons) > 0:
		if last { // Scripts read the outcome of a command that takes effect at once.
			_ = shell.Prosef(c, "%s", outcomeOf(c, d.Reasons[0].refusal)) // the error below says more
		}
		return shell.WithAdvice(d, "Nothing was signed.")
	case single || last || g == nil || c.Bool("check") || c.Bool("dry-run"):
		return nil
	}
	return checkAdmins(c, g)
}

// tooFewAdmins returns the reason against a command after which the admins could not reach their threshold.
func (r *review) tooFewAdmins() []Reason {
	admins, threshold := r.admins.Admins, int(r.admins.Threshold)
	refusal := &fsm.Refusal{Code: fsm.InvalidTransition, Fields: []fsm.Field{{Name: "reason", Value: "last_admins"}}}
	switch b := r.list[0].Body().(type) {
	case *fsm.RevokePrincipal:
		admins = slices.DeleteFunc(slices.Clone(admins), func(name string) bool { return name == b.Principal })
	case *fsm.SetAdminRules:
		threshold, refusal = int(b.Threshold), &fsm.Refusal{Code: fsm.LimitExceeded, Fields: []fsm.Field{{Name: "limit", Value: "threshold"}}}
	default:
		return nil
	}
	switch {
	case len(r.admins.Admins) == 0, len(admins) > threshold: // the first: no node has named them
	case len(admins) < threshold:
		text := "%s could sign, and the threshold would be %d: first register another admin, or choose a lower threshold with tallyvault admin rules"
		return []Reason{{Text: fmt.Sprintf(text, phrase.Count(uint64(len(admins)), "admin"), threshold), refusal: refusal}}
	default:
		shell.PrintMessage(r.c, "warning: every admin is then needed for each decision, so nobody can decide while one is away or has lost her key\n")
	}
	return nil
}

// outcomeOf writes a refusal as if the cluster had given it.
func outcomeOf(c *cli.Context, r *fsm.Refusal) string {
	reason, _ := r.Reason()
	if r.Code == fsm.MalformedPayload { // The cluster's advice is for a command that was signed.
		reason.Recovery = cmp.Or(reason.Recovery, "Correct the named value.")
	}
	fields := map[string]string{}
	for _, f := range r.Fields {
		fields[f.Name] = f.Value
	}
	return words.Refusal(shell.KnownMoney(c), string(r.Code), cmp.Or(reason.Cause, r.Code.Cause()), cmp.Or(reason.Recovery, r.Code.Recovery()), fields)
}

// checkAdmins refuses a key in --key that the genesis gives to somebody who is no admin.
func checkAdmins(c *cli.Context, g *genesis.Signed) error {
	for _, path := range c.StringSlice("key") {
		key, err := shell.ReadKey(c, path)
		if err != nil {
			return err
		}
		for _, p := range g.Principals {
			if p.Role != genesis.RoleAdmin && slices.ContainsFunc(p.Keys(), func(k [32]byte) bool { return envelope.KeyIDOf(k[:]) == envelope.KeyID(key.ID()) }) {
				return shell.WithAdvice(fmt.Errorf("%s is the key of %s %s, and only admins sign this command", path, p.Role, p.Principal), "Use the key of an admin.")
			}
		}
	}
	return nil
}

package desk

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/forms"
	"github.com/tallyvault/tallyvault/transport/api"
)

func TestWarningsComeFirstAndSeriousOnesNeedATick(t *testing.T) {
	r := newRig(t)
	r.verb = func(ctx context.Context, a *Action, _ forms.Line) int {
		a.Show(screen.Review{Headline: `Pay "a\" <b>" now`, Unproven: true})
		fmt.Fprint(a, "a note\nwarning: late\nCAUTION: new account\n")
		a.Confirm(ctx)
		fmt.Fprint(a, "CAUTION: paid twice\n")
		a.Confirm(ctx)
		return 1
	}
	path, form := r.ask(r.request(act, r.form("approve")))
	above, below, _ := strings.Cut(r.page(path), "What you sign")
	r.has(above, "<title>Pay ", `<bdi class="quoted">&#34;a\&#34; &lt;b&gt;&#34;</bdi> now?`, "as a node reports", "late", "tick-0", "!tick-1")
	r.has(below, "a note", "!new account", "new/decline?object=--yes")
	r.send(r.request(path, form))
	r.has(r.page(path), "tick each caution", "!paid twice")

	form.Set("tick-0", "true")
	_, form = r.ask(r.request(path, form))
	r.has(r.page(path), "a new warning", "paid twice", "new account", "a note", "tick-1", "!tick each caution", "!further step")
	form.Set("answer", "cancel")
	r.send(r.request(path, form))
	r.has(r.page(path), "Nothing was signed.", "!What you signed")
}

// agreeTo sends a form from a page, and answers yes to a verb that then runs the rest. It returns the action's path.
func (r *rig) agreeTo(verb, back string, status int, rest func(*Action)) string {
	r.verb = func(ctx context.Context, a *Action, _ forms.Line) int {
		a.Confirm(ctx)
		rest(a)
		return status
	}
	form := r.form(verb)
	form.Set("reason", "no")
	form.Set("back", back)
	path, sign := r.ask(r.request(act, form))
	r.send(r.request(path, sign))
	r.page(path)
	return path
}

func TestAYesIsNoSignature(t *testing.T) {
	r := newRig(t)
	r.has(r.page(r.agreeTo("approve", "/", 1, func(*Action) {})), "Nothing was signed.", "!What you signed")
	declined := r.agreeTo("decline", "/", 0, func(*Action) {})
	r.has(r.page(declined), "You have declined.", "!Signed")
	r.has(r.page(declined+"?details"), "You have declined.", "!igned", "!Back to the form")
}

func TestAPlainSuccessReturnsToItsObject(t *testing.T) {
	r := newRig(t)
	proposed := api.Outcome{Accepted: true, Result: map[string]string{"disbursement": "2e"}}
	for i, c := range []struct {
		back, want string // without a page, the outcome keeps its own
		rest       func(*Action)
	}{
		{"/payments/1f?done=old", "/payments/1f", func(*Action) {}},
		{"/payments/1f", "/payments/2e", func(a *Action) { a.Sent(proposed) }},
		{"/", "/treasury", func(a *Action) { a.Signed([]string{"account/treasury"}) }},
		{"/act", "/", func(a *Action) { a.Signed([]string{"meter/new"}) }},
		{`/../\other`, "/%5Cother", func(*Action) {}},
		{"/", "", func(a *Action) { fmt.Fprintln(a, "warning: late") }},
		{"/", "", func(a *Action) { a.List(words.Rows{Open: true}) }},
		{"/", "", func(a *Action) { _ = a.Files().Create("list.csv", strings.NewReader("a")) }},
		{"/", "", func(a *Action) { a.Sent(api.Outcome{Accepted: true, Refused: []api.RefusedReadings{{}}}) }},
	} {
		path := r.agreeTo("approve", c.back, 0, c.rest)
		if c.want != "" {
			c.want = prefix + c.want + "?done=" + strings.TrimPrefix(path, act+"/")
		}
		if got := r.send(r.request(path, nil)).Header().Get("Location"); got != c.want {
			t.Errorf("case %d leads to %q, want %q", i, got, c.want)
		}
	}
}

func TestARefusedValueStandsBesideItsField(t *testing.T) {
	r := newRig(t)
	for refusal, field := range map[string]string{
		"a note on --account\n--amount: want digits":                  `name="amount"`,
		"refused: MalformedPayload\n  field reference, reason long":   `name="reference"`,
		"nobody has \"--amount\"\n  Try tallyvault deposit --account": `name="reference"`,
		`no account "payer/a-name-that-is-longer-than-a"`:             `name="account"`,
		"no node answers": "!name=",
	} {
		r.verb = func(_ context.Context, a *Action, _ forms.Line) int {
			fmt.Fprintln(a, refusal)
			return 2
		}
		form := r.form("deposit")
		form.Set("account", "payer/a-name-that-is-longer-than-a-quotation")
		form.Set("amount", "4,0")
		form.Set("reference", "--amount")
		page := r.page(r.send(r.request(act, form)).Header().Get("Location"))
		r.has(page, "Nothing was signed.", `value="4,0"`, refusal[:6])
		before, _, _ := strings.Cut(page, "aria-invalid")
		r.has(before[strings.LastIndex(before, "<"):], field)
	}
}

package treasury

import (
	"flag"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/transport/api"
)

func TestTheRestOfAFileAfterAHandPayment(t *testing.T) {
	const id = "TV-20270104-012553-3959"
	for name, tt := range map[string]struct {
		hasTakes, notAtBank bool
		takenBy, want       string
	}{
		"nobody has taken the file":     {true, false, "", "add --not-at-bank"},
		"and the bank does not have it": {true, true, "", ""},
		"an admin has taken it":         {true, false, "ann", "add --not-at-bank"},
		"and has not uploaded it":       {true, true, "ann", ""},
		"the cluster has no takes":      {false, true, "", "record-payout --statement"},
	} {
		flags := flag.NewFlagSet("payouts", flag.ContinueOnError)
		flags.Bool(notAtBank, tt.notAtBank, "")
		paid := api.Payout{
			Reference: payouts.Normal(id + "-0001"), Withdrawal: api.Withdrawal{State: "paid", Reference: id + "-0001", TakenBy: tt.takenBy},
		}
		var messages strings.Builder
		w := &writer{
			c: cli.NewContext(&cli.App{ErrWriter: &messages}, flags, nil), recordsTakes: tt.hasTakes, stated: []api.Payout{paid},
			memory: &memory{Documents: payouts.Documents{paid.Reference: {Document: id}}},
		}
		for way, err := range map[string]error{"its file": w.checkResult(id, payouts.Recorded{Payout: paid}), "another document": w.checkUnanswered(id)} {
			if (err == nil) != (tt.want == "") || (err != nil && !strings.Contains(shell.NextStep(err), tt.want)) {
				t.Errorf("%s, %s: the error is %v, want the advice %q", name, way, err, tt.want)
			}
		}
		if tt.want == "" && strings.Count(messages.String(), "paid twice") != 1 {
			t.Errorf("%s: want one caution:\n%s", name, &messages)
		}
	}
}

func TestAdviceNamesTheVerbOfTheVersion(t *testing.T) {
	for hasTakes, want := range map[bool]string{false: "record-payout --statement FILE", true: "record-statement FILE"} {
		list := pendingPayouts{recorded: []api.Withdrawal{{State: "sent", Amount: "700", NotTaken: hasTakes}}}
		list.addFiles(list.recorded, nil)
		if text := list.text(terminal.None); !strings.Contains(text, want) {
			t.Errorf("the list lacks %q:\n%s", want, text)
		}
		for _, state := range []string{"paid", "unknown"} {
			w := &writer{c: cli.NewContext(new(cli.App), new(flag.FlagSet), nil), recordsTakes: hasTakes, memory: new(memory)}
			ended := api.Payout{Reference: "wire 7", Withdrawal: api.Withdrawal{State: state, Reference: "wire 7"}}
			if got := shell.NextStep(w.checkResult("", payouts.Recorded{Payout: ended})); !strings.Contains(got, want) {
				t.Errorf("the advice for a transfer that is %s is %q, want %q", state, got, want)
			}
		}
	}
}

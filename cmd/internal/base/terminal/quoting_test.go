package terminal

import (
	"fmt"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

func TestValuesStayTextOnWindows(t *testing.T) {
	for value, want := range map[string]string{
		"grant/sola/2026-11":  "grant/sola/2026-11",
		"-5.00":               "-5.00",
		`C:\keys\ann.key`:     `C:\keys\ann.key`,
		`C:\Ann O'Neil\a.key`: `"C:\Ann O'Neil\a.key"`,
		`C:\my keys\`:         `"C:\my keys\\"`,
		"'; echo x; '":        `"'; echo x; '"`,
		"’; echo x; ‘":        `"’; echo x; ‘"`,
		"”; echo x; “„":       "\"`”; echo x; `“`„\"",
		"$(echo x) `n":        "\"`$(echo x) ``n\"",
		"a & b | c > d":       `"a & b | c > d"`,
		"@args":               `"@args"`,
		"-a.b":                `"-a.b"`,
	} {
		for _, form := range []string{"Ann's next step: tallyvault explain %[1]s --note %[1]s --post.", "(tallyvault explain %s --json)", "give --meter %s"} {
			got := forWindows(fmt.Sprintf(form, phrase.Quote(value)))
			if got != fmt.Sprintf(form, want) || forWindows(got) != got {
				t.Errorf("got %s, and then %s; want the value %s", got, forWindows(got), want)
			}
		}
	}
}

func TestProseKeepsItsQuotesOnWindows(t *testing.T) {
	for _, text := range []string{
		"tallyvault status shows the payer's and the admins' part",
		`the note is "tallyvault explain 'a b'"`,
		"tallyvault status\nletters, '-' or '_'",
	} {
		if got := forWindows(text); got != text {
			t.Errorf("%s became %s", text, got)
		}
	}
}

func TestAChangedValueIsMarkedOnWindows(t *testing.T) {
	got := forWindows(`tallyvault deposit --reference 'a" --yes "b' --post` + "\nthe next line")
	if want := `tallyvault deposit --reference "a' --yes 'b" --post` + changedValue + "\nthe next line"; got != want || forWindows(got) != got {
		t.Errorf("got %s", got)
	}
}

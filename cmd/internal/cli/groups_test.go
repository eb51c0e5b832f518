package cli

import (
	"slices"
	"strings"
	"testing"
)

func TestEveryCommandHasOneGroup(t *testing.T) {
	app := testApp()
	nouns, verbs := namesOf(app.Commands), namesOf(app.Command("treasury").Subcommands)
	for line, names := range map[string][]string{"--help": nouns, "": nouns, "help": nouns, "treasury --help": verbs, "treasury": verbs, "gov treasury --help": verbs} {
		var help strings.Builder
		Run(strings.Fields("tallyvault "+line), strings.NewReader(""), &help, &help)
		_, list, _ := strings.Cut(help.String(), "\nCOMMANDS:\n\n")
		for _, name := range names {
			if n := strings.Count(list, "\n   "+name+" "); n != 1 {
				t.Errorf("tallyvault %s lists %s %d times: give it one group in groups.go", line, name, n)
			}
		}
		first := nounGroups[0].title
		if slices.Equal(names, verbs) {
			first = treasuryGroups[0].title
		}
		if !strings.HasPrefix(list, first) || !strings.Contains(list, "\nOPTIONS:") {
			t.Errorf("tallyvault %s:\n%s", line, &help)
		}
	}
}

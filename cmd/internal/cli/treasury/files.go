package treasury

import (
	"fmt"
	"regexp"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

func treasuryExampleCommand() *cli.Command {
	return shell.ExampleCommand("print a proposal or the treasury's rules, as a file to edit",
		`payment        a proposal that pays a provider, for "treasury submit" (the default)
payee          a proposal that pays a recipient outside the cluster
dependencies   a proposal that waits for another one and for an epoch: enter your own in
               "deps" and "scheduled_epoch"
rules          deadlines, limits and brackets, for "treasury set-rules" and "genesis create"

Amounts are in minor units. `+durationsHelp+`

   tallyvault treasury example --out payment.json
   tallyvault treasury example rules --out rules.json`,
		shell.Example{Name: "payment", File: "treasury_disbursement.json"}, shell.Example{Name: "payee", File: "treasury_disbursement_payee.json"},
		shell.Example{Name: "dependencies", File: "treasury_disbursement_deps.json"}, shell.Example{Name: "rules", File: "treasury_rules.json"})
}

const durationsHelp = `Members that end in _epochs also take a duration, such as "3d".`

// typedEpochs matches a member that counts epochs, with more than digits in its value. It cannot match within a
// string of JSON, where quotes are escaped.
var typedEpochs = regexp.MustCompile(`"(\w+_epochs)"(\s*:\s*)"([^"\\]*[^"\\0-9][^"\\]*)"`)

// readWithEpochs reads a proposal or rules, and replaces durations by numbers of epochs. If g is nil,
// a duration needs --genesis.
func readWithEpochs(c *cli.Context, path string, g *genesis.Genesis) ([]byte, error) {
	text, err := shell.ReadFileOrInput(c, path, shell.MaxBodyFile)
	if err != nil || !typedEpochs.Match(text) {
		return text, err
	}
	if g == nil {
		if g, err = shell.NeededGenesis(c); err != nil {
			return nil, err
		}
	}
	if text, err = countEpochs(text, g); err != nil {
		return nil, shell.Usage("%s: %v", path, err)
	}
	return text, nil
}

// countEpochs replaces the durations in a JSON text by numbers of epochs.
func countEpochs(text []byte, g *genesis.Genesis) (_ []byte, err error) {
	text = typedEpochs.ReplaceAllFunc(text, func(member []byte) []byte {
		parts, n := typedEpochs.FindStringSubmatch(string(member)), ""
		d, wrong := words.ParseDuration(parts[3])
		if wrong == nil {
			n, wrong = shell.CountOf(g, d, "epoch")
		}
		if wrong != nil {
			err = fmt.Errorf("%s: %w", parts[1], wrong)
		}
		return []byte(`"` + parts[1] + `"` + parts[2] + `"` + n + `"`)
	})
	return text, err
}

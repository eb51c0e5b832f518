package importer

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// RejectRepeats returns an error if the command line has two values for a setting that takes one. The parser of flags
// keeps only the last one. isChecked chooses the settings by their names.
func RejectRepeats(c *cli.Context, isChecked func(name string) bool) error {
	lineage := c.Lineage()
	if len(lineage) < 2 || lineage[1].Command == nil {
		return nil
	}
	args := lineage[1].Args().Slice() // only the parent still has the flags
	for _, setting := range intervals.Settings() {
		values := slices.Compact(valuesIn(args, setting.Name))
		if setting.Repeatable || len(values) < 2 || !isChecked(setting.Name) {
			continue
		}
		var advice string
		if setting.Name == "value-column" && slices.Contains(c.Command.Names(), "submit") {
			advice = ". For the sum of both, pass " + doubt.With("value-column", values[0]).And("add-column", values[1]).String()
		}
		return shell.Usage("--%s takes one value, and has %.40q and %.40q%s", setting.Name, values[0], values[1], advice)
	}
	return nil
}

// valuesIn returns the values of a flag among some arguments.
func valuesIn(args []string, flag string) (values []string) {
	for i, arg := range args {
		name, value, isJoined := strings.Cut(arg, "=")
		switch {
		case name != "--"+flag && name != "-"+flag:
		case isJoined:
			values = append(values, value)
		case i+1 < len(args):
			values = append(values, args[i+1])
		}
	}
	return values
}

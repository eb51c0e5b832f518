package importer

import (
	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
)

// DecimalFlag answers the question of a list with numbers such as 1,250.
func DecimalFlag() cli.Flag {
	check := func(_ *cli.Context, mark string) error { // also without a sheet, where --decimals was meant
		if err := new(table.ListOptions).Set("decimal", mark); err != nil {
			return shell.Usage("%v", err)
		}
		return nil
	}
	flag := cli.StringFlag{Name: "decimal", Usage: "decimal `MARK` of the sheet, if its numbers are ambiguous", Action: check}
	return shell.ChoiceFlag(flag, intervals.Choices("decimal")...)
}

// ReadList is [shell.ReadAsking] for a list whose only question is that of [DecimalFlag].
func ReadList[T any](c *cli.Context, read func(table.ListOptions) (T, error), sum func(T) string) (list T, err error) {
	own := table.ListOptions{Decimal: c.String("decimal")}
	list, _, err = shell.ReadAsking(c, doubt.Reader[T]{Sum: sum, Read: func(answers []doubt.Flag) (none T, _ error) {
		options, err := own.With(answers)
		if err != nil {
			return none, err
		}
		return read(options)
	}})
	return list, err
}

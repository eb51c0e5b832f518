package treasury

import (
	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/accounting"
)

// PeriodFlags choose days in UTC.
func PeriodFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "month", Usage: "only this `MONTH`, such as 2026-11"},
		&cli.StringFlag{Name: "from", Usage: "first `DAY` to include, such as 2026-11-01"},
		&cli.StringFlag{Name: "until", Usage: "first `DAY` to exclude, such as 2026-12-01"},
	}
}

// PeriodOf returns the period that the flags choose, or the whole time without them.
func PeriodOf(c *cli.Context) (accounting.Period, error) {
	if c.IsSet("month") {
		if c.IsSet("from") || c.IsSet("until") {
			return accounting.Period{}, shell.Usage("--month excludes --from and --until")
		}
		p, err := accounting.Month(c.String("month"))
		if err != nil {
			return p, shell.Usage("--month %v", err)
		}
		return p, nil
	}
	p, err := accounting.Days(c.String("from"), c.String("until"))
	if err != nil {
		return p, shell.Usage("--from and --until: %v", err)
	}
	return p, nil
}

package shell

import (
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
)

// HasFlag reports whether a command takes a flag.
func HasFlag(command *cli.Command, name string) bool {
	return slices.ContainsFunc(command.Flags, func(f cli.Flag) bool { return firstName(f) == name })
}

// firstName returns the name of a flag. Each start needs thousands, and Names runs a regular expression for each.
func firstName(f cli.Flag) string {
	switch f := f.(type) {
	case *cli.StringFlag:
		return f.Name
	case *cli.BoolFlag:
		return f.Name
	case *cli.StringSliceFlag:
		return f.Name
	case *cli.GenericFlag:
		return f.Name
	case *cli.DurationFlag:
		return f.Name
	}
	return f.Names()[0]
}

// These flags are shared, so that each has the same meaning in every command.

func JSONFlag() cli.Flag {
	return &cli.BoolFlag{Name: "json", Usage: "print JSON instead of text"}
}

// A typedSwitch is a switch that only the command line sets.
type typedSwitch struct{ cli.BoolFlag }

// TypedJSONFlag is --json for a command that a release offered without it. Scripts that set TALLYVAULT_JSON or the
// configuration key for other commands rely on the text of this one, so neither applies.
func TypedJSONFlag() cli.Flag {
	return &typedSwitch{cli.BoolFlag{Name: "json", Usage: "print JSON instead of text (on the command line only)"}}
}

// TakesValue reports whether a value follows a flag.
func TakesValue(f cli.Flag) bool {
	described, ok := f.(cli.DocGenerationFlag)
	return ok && described.TakesValue()
}

// VerboseFlag is --verbose, for a command that shortens its output on a terminal.
func VerboseFlag() cli.Flag {
	return &cli.BoolFlag{Name: "verbose", Usage: "on a terminal, also show the details that the short form omits"}
}

func YesFlag() cli.Flag {
	return &cli.BoolFlag{Name: "yes", Usage: "sign without asking (on the command line only)"}
}

func OutFlag(content string) cli.Flag {
	return &cli.StringFlag{Name: "out", Usage: "write " + content + " to `FILE`"}
}

func GenesisFlag(purpose string) cli.Flag {
	return &cli.StringFlag{Name: "genesis", Usage: "genesis `FILE` of the cluster" + purpose}
}

// orAgent ends the help of a key flag.
const orAgent = ", or a .pub file for ssh-agent"

// RowsFlag is the flag of commands that put many rows under one signature.
func RowsFlag() cli.Flag {
	return &cli.UintFlag{Name: rowsFlag, Usage: "put at most `N` rows under one signature, for a hardware token that refuses long commands"}
}

const rowsFlag = "rows-per-command"

// MostRows returns how many of n rows one command may have according to [RowsFlag].
func MostRows(c *cli.Context, n int) int {
	if most := c.Uint(rowsFlag); most > 0 {
		return int(min(most, uint(n)))
	}
	return n
}

// FirstRows returns as many rows as [MostRows] allows.
func FirstRows[Row any](c *cli.Context, rows []Row) []Row { return rows[:MostRows(c, len(rows))] }

func KeyFlag(owner string) cli.Flag {
	return &cli.StringFlag{Name: "key", Usage: "private key `FILE` of " + owner + orAgent}
}

// ReaderKeyFlag is the key flag of commands that only read from the cluster.
func ReaderKeyFlag() cli.Flag {
	return &cli.StringFlag{Name: "key", Usage: "your private key `FILE` (not needed if the genesis makes all records public)"}
}

func PassphraseFlag() cli.Flag {
	return &cli.StringFlag{Name: "passphrase-file", Usage: "`FILE` whose first line is your key's passphrase (default: $" + keyfile.PassphraseEnv + ", or a prompt)"}
}

// ClusterFlags select the cluster and its nodes.
func ClusterFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringSliceFlag{Name: "api", Usage: "`URL` of a node's API, repeatable (default: the committee's current nodes)"},
		&cli.StringSliceFlag{Name: "via", Usage: "`URL` of a current node, to discover the committee if all known nodes were replaced"},
		GenesisFlag(", to verify the nodes' certificates (default: the certificate authorities of this system)"),
		&cli.DurationFlag{Name: "timeout", Value: time.Minute, Usage: "give up after this `DURATION`; time does not count while data is flowing"},
		PassphraseFlag(),
	}
}

// ReadFlags are the flags of a command that only reads the committee's state.
func ReadFlags(own ...cli.Flag) []cli.Flag {
	return slices.Concat(own, []cli.Flag{ReaderKeyFlag(), StaleFlag(), JSONFlag()}, ClusterFlags())
}

func DisplayNameFlag(whose string) cli.Flag {
	return &cli.StringFlag{Name: "display-name", Usage: "`NAME` of " + whose + " for people, such as \"Green Credit Union\""}
}

func MarketFlag() cli.Flag {
	return &cli.StringFlag{Name: "market", Value: "energy", Usage: "`ID` of the market"}
}

func ReasonFlag() cli.Flag {
	return &cli.StringFlag{Name: "reason", Usage: "reason, one line of `TEXT` that everyone can read"}
}

// OpsDefault is the default address of the operator's listener. It accepts connections
// from this machine only, because it speaks plain HTTP.
const OpsDefault = "127.0.0.1:9401"

func OpsHostFlag() cli.Flag {
	return &cli.StringSliceFlag{Name: "ops-host", Usage: "further host `NAME` by which monitoring reaches --ops-addr, repeatable"}
}

// OpsHosts returns the names of this machine that the settings contain.
func OpsHosts(c *cli.Context) []string {
	return append(c.StringSlice("ops-host"), c.String("ops-addr"))
}

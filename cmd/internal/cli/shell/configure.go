package shell

import (
	"maps"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/settings"
)

// Env returns the environment variable of a setting, as the cli library expects it.
func Env(name string) []string { return []string{"TALLYVAULT_" + name} }

func ConfigFlag() cli.Flag {
	return &cli.StringFlag{Name: "config", Usage: "`FILE` with settings, one \"name: value\" per line", EnvVars: Env("CONFIG")}
}

// CommandLineOnly are flags that neither a file nor a variable may set. Consent to sign,
// to overrule a veto or to open a vote, must be given for each command. So must the number of an invoice.
var CommandLineOnly = []string{"yes", "vetoed", "invoice", "besides", "discard-second-history", "open", "act", "config", "help"}

// IsCommandLineOnly reports whether neither a variable nor a file may set a flag.
func IsCommandLineOnly(f cli.Flag) bool {
	_, typed := f.(*typedSwitch)
	return typed || slices.Contains(CommandLineOnly, firstName(f))
}

// AddVariables gives each flag the environment variable that follows from its name, unless
// it has another one already.
func AddVariables(flags []cli.Flag) {
	for _, f := range flags {
		variable := VariableOf(firstName(f))
		if vars := variablesOf(f); len(*vars) == 0 && !IsCommandLineOnly(f) {
			*vars = []string{variable}
		}
		text := os.Getenv(variable)
		if text == "" {
			continue
		}
		if base := reflect.ValueOf(f).Elem().FieldByName("Base"); base.IsValid() && Decimal(f, text) != text {
			base.SetInt(10)
		}
	}
}

// variablesOf returns the field with the variables of a flag. Each start needs thousands, so the
// usual kinds do without reflection.
func variablesOf(f cli.Flag) *[]string {
	switch f := f.(type) {
	case *cli.StringFlag:
		return &f.EnvVars
	case *cli.BoolFlag:
		return &f.EnvVars
	case *cli.StringSliceFlag:
		return &f.EnvVars
	case *cli.GenericFlag:
		return &f.EnvVars
	}
	return reflect.ValueOf(f).Elem().FieldByName("EnvVars").Addr().Interface().(*[]string)
}

// leadingZeros matches the zeros before each number of a list.
var leadingZeros = regexp.MustCompile(`(^|,) *([-+]?)0+(\d)`)

// Decimal removes the leading zeros from the value of a flag for whole numbers. The cli library would read 010 as eight.
func Decimal(f cli.Flag, value string) string {
	switch f.(type) {
	case *cli.IntFlag, *cli.Int64Flag, *cli.UintFlag, *cli.Uint64Flag, *cli.Uint64SliceFlag:
		return leadingZeros.ReplaceAllString(value, "$1$2$3")
	}
	return value
}

// VariableOf returns the environment variable that sets a flag.
func VariableOf(flag string) string {
	return Env(strings.ToUpper(strings.ReplaceAll(flag, "-", "_")))[0]
}

// typedFlags returns the flags that the command line has set, and not their variables. It runs before [Configure].
func typedFlags(c *cli.Context) []string {
	return slices.DeleteFunc(c.LocalFlagNames(), func(name string) bool {
		variable := os.Getenv(VariableOf(name))
		return variable != "" && variable == strings.Join(valuesOf(c, name), ",")
	})
}

// valuesOf returns the values of a flag for text, whether it is repeatable or not.
func valuesOf(c *cli.Context, name string) []string {
	if list := c.StringSlice(name); len(list) > 0 {
		return list
	}
	return []string{c.String(name)}
}

// IsTyped reports whether a flag for text has its value from the command line.
func IsTyped(c *cli.Context, flag string) bool { return slices.Contains(stateOf(c).typed, flag) }

// Configure sets the flags that neither the command line nor the environment has set:
// first from the configuration file, then from the saved values.
func Configure(c *cli.Context) error {
	if err := readConfig(c); err != nil {
		return err
	}
	return applySaved(c)
}

// readConfig applies the configuration file. It rejects a name that is no flag of any
// command: a misspelt setting must not be ignored silently.
func readConfig(c *cli.Context) error {
	path := ConfigPath(c)
	if path == "" {
		return nil
	}
	list, err := settings.ReadFile(path)
	if err != nil {
		return Usage("%v", err)
	}
	known := settingNames(c.App.Commands)
	for _, s := range list {
		if !known[s.Name] {
			return Usage("configuration %s: line %d: there is no setting %q", path, s.Line, s.Name)
		}
		if err := fill(c, s); err != nil {
			return Usage("configuration %s: line %d: %s: %v", path, s.Line, s.Name, err)
		}
	}
	return nil
}

// ConfigPath returns the value of --config, which may stand before the noun or after the
// verb.
func ConfigPath(c *cli.Context) string {
	for _, level := range c.Lineage() {
		if path := level.String("config"); level.IsSet("config") && path != "" {
			return path
		}
	}
	return ""
}

// fill sets a flag of the command from the configuration file, unless it is set already.
func fill(c *cli.Context, s settings.Setting) error {
	for _, f := range c.Command.Flags {
		if !slices.Contains(f.Names(), s.Name) || c.IsSet(s.Name) || IsCommandLineOnly(f) {
			continue
		}
		if many, ok := f.(cli.DocGenerationSliceFlag); s.List && (!ok || !many.IsSliceFlag()) {
			return Usage("takes one value, not a list")
		}
		for _, value := range s.Values {
			if err := c.Set(s.Name, Decimal(f, value)); err != nil {
				return err
			}
		}
		return nil
	}
	return nil // the setting belongs to another command
}

// settingNames returns the flags of all commands.
func settingNames(commands []*cli.Command) map[string]bool {
	names := map[string]bool{}
	for _, c := range commands {
		for _, f := range c.Flags {
			if !IsCommandLineOnly(f) {
				names[firstName(f)] = true
			}
		}
		maps.Copy(names, settingNames(c.Subcommands))
	}
	return names
}

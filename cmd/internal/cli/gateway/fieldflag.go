package gateway

import (
	"flag"
	"strings"

	"github.com/urfave/cli/v2"
)

// fieldFlag is a repeatable flag. Unlike [cli.StringSliceFlag], it keeps commas and spaces, which a name in JSON may have.
type fieldFlag struct{ cli.StringFlag }

// IsSliceFlag lets a configuration file give a list.
func (*fieldFlag) IsSliceFlag() bool { return true }

// Apply defines the flag.
func (f *fieldFlag) Apply(set *flag.FlagSet) error {
	if err := f.StringFlag.Apply(set); err != nil {
		return err
	}
	defined := set.Lookup(f.Name)
	defined.Value = &fieldList{variable: defined.Value.String()}
	return nil
}

// fieldList is the value of a [fieldFlag].
type fieldList struct {
	variable string // from the environment; any given field replaces it
	given    []string
}

func (l *fieldList) Set(field string) error {
	l.given = append(l.given, field)
	return nil
}

func (l *fieldList) String() string { return strings.Join(l.fields(), ",") }

func (l *fieldList) fields() []string {
	if len(l.given) > 0 {
		return l.given
	}
	return []string{l.variable}
}

func fieldsOf(c *cli.Context) []string {
	list, _ := c.Generic("field").(*fieldList)
	return list.fields()
}

// The guards add this file to the command line of a release or of this checkout. The program then
// prints its command line, with the hidden parts that no help shows.
package main

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"

	"github.com/urfave/cli/v2"
)

func init() {
	// The id of a market becomes a noun when a command line begins with it.
	app := newApp([]string{"tallyvault", "any-market", "submit-reading"}, os.Stdin, io.Discard, io.Discard)
	printSurface(app.Name, app.Flags, app.Commands)
	os.Exit(0)
}

var variableInUsage = regexp.MustCompile(`\$(TALLYVAULT_\w+)`)

func printSurface(command string, flags []cli.Flag, commands []*cli.Command) {
	fmt.Println("command", command)
	for _, f := range flags {
		printFlagSurface(command, f.(cli.DocGenerationFlag))
	}
	for _, c := range commands {
		for _, name := range c.Names() {
			printSurface(command+" "+name, c.Flags, c.Subcommands)
		}
	}
}

// printFlagSurface includes the kind of the value, so that cents cannot become euros unnoticed.
func printFlagSurface(command string, f cli.DocGenerationFlag) {
	kind := "value"
	if !f.TakesValue() {
		kind = "switch"
	} else if strings.Contains(f.GetUsage(), "`AMOUNT`") {
		kind = "amount"
	}
	for _, name := range f.Names() {
		fmt.Println("flag", command, "--"+name, kind)
		if many, ok := f.(cli.DocGenerationSliceFlag); ok && many.IsSliceFlag() {
			fmt.Println("flag", command, "--"+name, "repeatable")
		}
	}
	for _, name := range f.GetEnvVars() {
		fmt.Println("variable", command, name)
	}
	for _, found := range variableInUsage.FindAllStringSubmatch(f.GetUsage(), -1) {
		fmt.Println("variable", found[1])
	}
}

//go:build system

package scripts

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
)

const desk = " --key ann.key --key ben.key --submit --yes"

// A fund is a committee with the preset fund. It counts the commands that its people type.
type fund struct {
	testing.TB
	dir     string
	env     []string // further variables
	typed   int
	nodes   []*rig.Process
	program string // of the people; empty for the program under test
	links   *links // nil if everybody reaches the nodes directly
}

// thisMonth stays the same if a month ends while the tests run.
var thisMonth = claim.MonthOf(time.Now().UnixMilli())

// monthAgo returns the month so many before this one.
func monthAgo(n int) string { return (thisMonth - claim.Month(n)).String() }

// newFund founds a committee. people are further flags for the fund's node, and flags those for the genesis.
func newFund(t testing.TB, people, flags string) *fund {
	f := &fund{TB: t, dir: t.TempDir()}
	f.found(people, flags)
	return f
}

// found also takes the public key files that are in the directory already.
func (f *fund) found(people, flags string) { f.foundAs(people, "--preset fund "+flags) }

// foundAs founds a committee with the people of a fund, and any markets.
func (f *fund) foundAs(people, flags string) {
	nodes := []string{"fund", "agency", "verifier"}
	var addresses []trial.NodeAddresses
	for i, more := range []string{"--with-admin ann --with-payer grant " + people, "--with-admin ben", "--with-admin cleo --with-oracle vera"} {
		addresses = append(addresses, f.initNode(nodes[i], more+" --recovery-sheet "+nodes[i]+".sheet"))
		f.typed++
	}
	cards, _ := filepath.Glob(filepath.Join(f.dir, "*.json"))
	f.run("genesis create --name minigrids --profile demo --asset-symbol USD %s --out genesis.json fund/node.json agency/node.json verifier/node.json %s", flags, strings.Join(cards, " "))
	for _, name := range nodes {
		f.run("genesis sign genesis.json --dir %s --yes", name)
	}
	for _, name := range nodes {
		f.nodes = append(f.nodes, f.serve(name))
		f.typed++
	}
	f.await("rules 1", "rules show --key ann.key")
	f.run("rules raise" + desk)
	for _, a := range addresses {
		f.await("follows rules 2", "rules show --key ann.key --api https://"+a.API)
	}
}

func (f *fund) initNode(name, flags string) trial.NodeAddresses {
	if f.links != nil {
		return f.links.initNode(name, flags)
	}
	return f.shell().InitNode(name, name, flags)
}

func (f *fund) serve(name string) *rig.Process {
	if f.links != nil {
		return f.links.serve(name, "")
	}
	return f.shell().Serve(name, "")
}

func (f *fund) must(err error) {
	if f.Helper(); err != nil {
		f.Fatal(err)
	}
}

func (f *fund) path(name string) string { return filepath.Join(f.dir, name) }

func (f *fund) stopNodes() {
	for _, node := range f.nodes {
		node.Kill()
	}
}

// shell names the genesis as soon as there is one.
func (f *fund) shell() rig.Shell {
	env := slices.Clone(f.env)
	if _, err := os.Stat(f.path("genesis.json")); err == nil {
		env = append(env, "TALLYVAULT_GENESIS=genesis.json")
	}
	return rig.Shell{TB: f.TB, Dir: f.dir, Program: f.program, Env: env}
}

func (f *fund) command(ctx context.Context, line string) *exec.Cmd {
	return f.shell().Command(ctx, line)
}

// expect runs a command, and checks its exit status and that its output has each of the patterns.
func (f *fund) expect(status int, line string, patterns ...string) string {
	f.Helper()
	f.typed++
	return f.shell().Expect(status, line, patterns...)
}

func (f *fund) run(format string, args ...any) string {
	f.Helper()
	return f.expect(0, fmt.Sprintf(format, args...))
}

// await repeats a command until its output has a pattern, with any exit status.
func (f *fund) await(pattern, line string) {
	f.Helper()
	rig.Await(f, line, func() error {
		out, _ := f.shell().Try(line)
		return rig.Lacks(out, pattern)
	})
}

// ask reads the JSON of a command. It is not counted.
func (f *fund) ask(line string, answer any) {
	f.Helper()
	out, err := f.command(f.Context(), line+" --json").Output()
	f.must(err)
	f.must(json.Unmarshal(out, answer))
}

func (f *fund) claim(name string) (c api.Claim) {
	f.ask("claim show --key ann.key "+name, &c)
	return c
}

// write writes a sheet whose rows have bars between their cells.
func (f *fund) write(name string, lines ...string) {
	var rows [][]string
	for _, line := range lines {
		rows = append(rows, strings.Split(line, "|"))
	}
	f.save(name, rows)
}

func (f *fund) save(name string, rows [][]string) {
	var file bytes.Buffer
	f.must(table.Sheet{Rows: rows}.Write(&file, name))
	f.must(os.WriteFile(f.path(name), file.Bytes(), 0o600))
}

func (f *fund) file(name string) []byte {
	file, err := os.ReadFile(f.path(name))
	f.must(err)
	return file
}

func (f *fund) read(name string) (rows [][]string) {
	t, err := table.Read(f.file(name), func(r table.Row) int { return len(r.Cells) })
	f.must(err)
	for _, r := range t.Rows {
		rows = append(rows, r.Cells)
	}
	return rows
}

// fill copies a sheet with changes such as "sola-1 Eligible=0 Reason=not_found". It reverses the rows and adds a column,
// as a person might.
func (f *fund) fill(from, to string, changes ...string) {
	rows := f.read(from)
	for _, change := range changes {
		words := strings.Fields(change)
		row := rows[slices.IndexFunc(rows, func(row []string) bool { return row[1] == words[0] })]
		for _, cell := range words[1:] {
			title, text, _ := strings.Cut(cell, "=")
			row[slices.Index(rows[0], title)] = text
		}
	}
	slices.Reverse(rows[1:])
	for i := range rows {
		rows[i] = append([]string{map[bool]string{true: "Customer", false: "Amina Okello"}[i == 0]}, rows[i]...)
	}
	f.save(to, rows)
}

const (
	agreementTitles = "payer|provider|market|from|until|price|ceiling|key file|account"
	meterTitles     = "meter|market|provider|payer|capacity|interval|decimals|counts from|start|highest"
)

func energyMeter(id, company, from string) string {
	return fmt.Sprintf("%s|mwh|%s|grant|2kW|1h|6|%s|0|", id, company, from)
}

func house(id, company, from string) string {
	return fmt.Sprintf("%s|connections|%s|grant|1|1h|0|%s|0|1", id, company, from)
}

// bankPays answers a list of transfers with a statement, and records it.
func (f *fund) bankPays(list string) {
	f.writeBankStatement(list)
	f.run("treasury record-payout --statement bank.csv" + desk)
}

// writeBankStatement writes bank.csv, in which all transfers of a list are paid.
func (f *fund) writeBankStatement(list string) {
	lines := []string{"Date|Reference|Amount"}
	for _, row := range f.read(list)[1:] {
		lines = append(lines, time.Now().UTC().Format(time.DateOnly)+"|"+row[0]+"|-"+row[1])
	}
	f.must(os.WriteFile(f.path("bank.csv"), []byte(strings.ReplaceAll(strings.Join(lines, "\n"), "|", ",")+"\n"), 0o600))
}

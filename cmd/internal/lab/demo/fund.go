package demo

import (
	"bytes"
	"cmp"
	"context"
	"encoding/csv"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/sandbox"
	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/wait"
)

// Bounds of the time to contest. The demo must contest within it, and then waits for its end.
const (
	minContestTime = 25 * time.Second
	maxContestTime = 10 * time.Minute
)

// A fund types the commands of its first month. It keeps the first error, and does nothing after it.
type fund struct {
	ctx    context.Context //nolint:containedctx // of one call of Fund
	sh     sandbox.Shell
	nodes  sandbox.Servers
	screen *Screen
	month  string
	extra  time.Duration // added to minContestTime on a slow machine
	err    error
}

// Fund plays the first month of a fund in a directory, with the commands that its people would type. With stay, the
// nodes then run until the context ends.
func Fund(ctx context.Context, dir string, screen *Screen, stay bool) error {
	program, err := os.Executable()
	if err != nil {
		return fmt.Errorf("finding the tallyvault executable: %w", err)
	}
	sh := sandbox.Shell{Program: program, Dir: dir, Echo: func(line string) { screen.write("$ tallyvault " + line + "\n") }}
	f := &fund{ctx: ctx, sh: sh, nodes: sandbox.Servers{Shell: sh}, screen: screen, month: sandbox.LastMonth()}
	f.fail(cmp.Or(os.MkdirAll(dir, 0o700), trial.CheckEmpty(dir)))
	for _, step := range []func(){f.found, f.agree, f.verify, f.pay} {
		if f.err == nil {
			step()
		}
	}
	f.heading("Open the donor's page in a browser: %s", filepath.Join(dir, "kivu-proof.html"))
	if f.err == nil && stay {
		screen.paragraph("The nodes run until you press Ctrl-C. For their web UI:")
		screen.Command("tallyvault open --genesis " + phrase.Quote(filepath.Join(dir, "genesis.json")) + " --key " + phrase.Quote(filepath.Join(dir, "ann.key")))
		<-ctx.Done()
	}
	f.fail(f.nodes.Stop())
	return f.err
}

func (f *fund) found() {
	f.screen.paragraph("== Three organisations found the committee")
	f.fail(f.startCommittee())
}

func (f *fund) startCommittee() error {
	committee := sandbox.FundCommittee()
	addresses, err := trial.LoopbackAddresses(committee.Size())
	if err != nil {
		return err
	}
	if err := committee.Found(f.ctx, f.sh, addresses, "--profile demo --dispute-time 1h --dispute-window "+minContestTime.String()); err != nil {
		return err
	}
	if err := committee.Start(f.ctx, &f.nodes, addresses); err != nil {
		return err
	}
	return sandbox.ActivateRules(f.ctx, f.sh)
}

func (f *fund) agree() {
	f.heading("== The fund signs agreements with three companies, and they claim %s", f.month)
	began := time.Now()
	f.fail(sandbox.AddCompanies(f.ctx, f.sh, f.month))
	for _, c := range sandbox.Companies() {
		f.show("claim submit %s.csv --month %s --key %[1]s.key --yes", c.Name, f.month)
	}
	f.extendContestTime(time.Since(began))
}

// extendContestTime gives a slow machine the time that it took for the agreements and claims. A contest needs
// less than half of that. The fund's nodes are other processes, so the demo cannot stop their clock.
func (f *fund) extendContestTime(took time.Duration) {
	window := min(took, maxContestTime).Round(time.Second)
	if window <= minContestTime {
		return
	}
	f.heading("== This machine is slow, so the admins allow more time to contest")
	f.run("market set --market mwh --dispute-window %v --from-start"+sandbox.BothAdmins, window)
	f.extra = window - minContestTime
}

func (f *fund) verify() {
	f.heading("== The verifier draws 20 meters of kivu with the fund. Three visits fail, and that share is deducted")
	f.run("claim sample grant/kivu/%s --market mwh --count 20 --visits kivu.csv --out sample.json --key vera.key", f.month)
	f.run("claim sample sample.json --key grant.key")
	drawn := strings.Fields(f.run("claim sample sample.json --key vera.key"))
	if f.err != nil {
		return
	}
	f.run("claim sheet --month %s --sample sample.json --out check.csv --key vera.key", f.month)
	f.fill("check.csv", drawn[:2], "Visit", "not_found")
	f.fill("check.csv", drawn[2:3], "Visit", "not_working")
	f.fill("check.csv", drawn[3:], "Visit", "pass")
	signed := time.Now()
	f.show("claim sign check.csv --deduct --key vera.key --yes")

	f.heading("== The company contests two of the visits, and the admins uphold one")
	f.run("claim sheet --month %s --out contest.csv --key kivu.key", f.month)
	f.fill("contest.csv", drawn[:2], "Contest", "x")
	f.show("claim contest contest.csv --key kivu.key --yes")
	if f.err != nil && time.Since(signed) > minContestTime+f.extra {
		f.err = fmt.Errorf("this machine stalled for longer than the time to contest; run the demo again: %w", f.err)
	}
	f.run("claim sheet grant/kivu/%s --out decide.csv --key ann.key", f.month)
	f.fill("decide.csv", drawn[:1], "Upheld", "all")
	f.fill("decide.csv", drawn[1:2], "Upheld", "none")
	f.run("claim decide decide.csv" + sandbox.BothAdmins)
}

func (f *fund) pay() {
	f.heading("== The time to contest ends. The fund pays, and proves a payment to a donor")
	f.fail(wait.Sleep(f.ctx, f.extra))
	for _, c := range sandbox.Companies() {
		f.await("The admins can pay", "claim show grant/%s/%s --key ann.key", c.Name, f.month)
	}
	f.run("claim pay --month %s --out transfers.csv"+sandbox.BothAdmins, f.month)
	statement := [][]string{{"Date", "Reference", "Amount"}}
	for _, transfer := range f.read("transfers.csv")[1:] {
		statement = append(statement, []string{time.Now().UTC().Format(time.DateOnly), transfer[0], "-" + transfer[1]})
	}
	f.write("bank.csv", statement)
	f.run("treasury record-payout --statement bank.csv" + sandbox.BothAdmins)
	f.show("claim list --key ann.key")
	f.run("claim proof grant/kivu/%s --sample sample.json --out kivu-proof --key ann.key", f.month)
	f.show("receipt verify kivu-proof.json --genesis genesis.json")
}

func (f *fund) fail(err error) { f.err = cmp.Or(f.err, err) }

// heading prints a line below an empty one.
func (f *fund) heading(format string, args ...any) {
	if f.err == nil {
		f.screen.write("\n")
		f.screen.paragraph(fmt.Sprintf(format, args...))
	}
}

// run runs a command, and returns its result.
func (f *fund) run(format string, args ...any) (result string) {
	if f.err == nil {
		result, f.err = f.sh.Output(f.ctx, fmt.Sprintf(format, args...))
	}
	return result
}

// show is run, and also prints the result.
func (f *fund) show(format string, args ...any) string {
	result := f.run(format, args...)
	for line := range strings.Lines(result) {
		f.screen.paragraph("    " + strings.TrimSuffix(line, "\n"))
	}
	return result
}

// await repeats a command until it prints a text.
func (f *fund) await(text, format string, args ...any) {
	if f.err == nil {
		f.err = f.sh.Await(f.ctx, fmt.Sprintf(format, args...), text)
	}
}

func (f *fund) write(name string, rows [][]string) {
	if f.err == nil {
		f.err = f.sh.WriteSheet(name, rows)
	}
}

// read returns the rows of a sheet. After an error it has only empty titles.
func (f *fund) read(name string) [][]string {
	text, err := os.ReadFile(filepath.Join(f.sh.Dir, name))
	rows, failed := csv.NewReader(bytes.NewReader(text)).ReadAll()
	if f.fail(cmp.Or(err, failed)); f.err != nil {
		return [][]string{nil}
	}
	return rows
}

// fill writes cells into the rows of some meters, as a person does in a spreadsheet. cells are pairs of title and text.
func (f *fund) fill(name string, meters []string, cells ...string) {
	rows := f.read(name)
	for _, row := range rows[1:] {
		for i := 0; i < len(cells) && slices.Contains(meters, row[1]); i += 2 {
			row[slices.Index(rows[0], cells[i])] = cells[i+1]
		}
	}
	f.write(name, rows)
}

package demo

import (
	"bytes"
	"cmp"
	"context"
	"encoding/csv"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
)

// fundPatience bounds each wait of the fund's demo.
const fundPatience = 2 * time.Minute

// The demo's companies, each with the price of a kWh, that of a connection, and its ceiling. The last one reaches it.
var companies = [][4]string{{"sola", "0.125", "350.00", "120000.00"}, {"kivu", "0.15", "400.00", "160000.00"}, {"mwanga", "0.09", "425.00", "4500.00"}}

// Each company has so many meters, and connects so many houses.
const fundMeters, fundHouses = 300, 10

// A fund types the commands of its first month. It keeps the first error, and does nothing after it.
type fund struct {
	ctx          context.Context //nolint:containedctx // of one call of Fund
	program, dir string
	out          io.Writer
	month        string
	nodes        []*exec.Cmd
	err          error
}

// Fund plays the first month of a fund in a directory, with the commands that its people would type. With stay, the
// nodes then run until the context ends.
func Fund(ctx context.Context, dir string, out io.Writer, stay bool) error {
	ctx, stop := context.WithCancel(ctx)
	f := &fund{ctx: ctx, dir: dir, out: out, month: (claim.MonthOf(time.Now().UnixMilli()) - 1).String()}
	defer func() {
		stop()
		for _, node := range f.nodes {
			_ = node.Wait() // it was killed
		}
	}()
	f.program, f.err = os.Executable()
	f.fail(cmp.Or(os.MkdirAll(dir, 0o700), trial.CheckEmpty(dir)))
	for _, step := range []func(){f.found, f.agree, f.verify, f.pay} {
		step()
	}
	if f.err == nil {
		f.say("\nOpen the donor's page in a browser: %s\n", filepath.Join(dir, "kivu-proof.html"))
	}
	if f.err == nil && stay {
		f.say("The nodes run until you press Ctrl-C. For their pages: tallyvault open --genesis %s --key %s\n", phrase.Quote(filepath.Join(dir, "genesis.json")), phrase.Quote(filepath.Join(dir, "ann.key")))
		<-ctx.Done()
	}
	return f.err
}

const bothAdmins = " --key ann.key --key ben.key --submit --yes"

func (f *fund) found() {
	f.say("== Three organisations found the committee\n")
	names, people := []string{"fund", "agency", "verifier"}, []string{"--with-admin ann --with-payer grant", "--with-admin ben", "--with-admin cleo --with-oracle vera"}
	addresses, err := trial.LoopbackAddresses(len(names))
	if f.fail(err); f.err != nil {
		return
	}
	for i, name := range names {
		f.run("node init --name %s --dir %[1]s %s --peer-address %s --api-address https://%s", name, people[i], addresses[i].Peer, addresses[i].API)
	}
	f.run("genesis create --name minigrids --preset fund --profile demo --dispute-window 25s --asset-symbol USD --out genesis.json " +
		"fund/node.json agency/node.json verifier/node.json ann.json ben.json cleo.json grant.json vera.json")
	for _, name := range names {
		f.run("genesis sign genesis.json --dir %s --yes", name)
	}
	for i, name := range names {
		if f.err == nil {
			node := f.command(true, "serve --dir %s --genesis genesis.json --ops-addr %s", name, addresses[i].Ops)
			f.nodes, f.err = append(f.nodes, node), node.Start()
		}
	}
	f.await("rules 1", "rules show --key ann.key")
	f.run("rules raise" + bothAdmins)
	f.await("follows rules 2", "rules show --key ann.key")
}

func (f *fund) agree() {
	f.say("\n== The fund signs agreements with three companies, and they claim %s\n", f.month)
	agreements := [][]string{{"payer", "provider", "market", "from", "price", "ceiling", "key file", "account"}}
	meters := [][]string{{"meter", "market", "provider", "payer", "capacity", "interval", "decimals", "counts from", "start", "highest"}}
	for k, c := range companies {
		name, from := c[0], f.month+"-01"
		f.run("key new --principal %s --role provider --genesis genesis.json --out %[1]s.key", name)
		agreements = append(agreements, []string{"grant", name, "mwh", from, c[1] + "0/kWh", c[3], name + ".json", name + " Ltd, Example Bank, account 000" + fmt.Sprint(k)},
			[]string{"grant", name, "connections", from, c[2], c[3], "", ""})
		results := [][]string{{"Meter", "Customer", "Delivered (kWh)", "Connections"}}
		for i := 1; i <= fundMeters; i++ {
			id, customer := fmt.Sprintf("%s-%04d", name, i), fmt.Sprint("Household ", i)
			meters = append(meters, []string{id, "mwh", name, "grant", "2kW", "1h", "6", from, "0", ""})
			results = append(results, []string{id, customer, fmt.Sprintf("%d.%d", 8+(i*37+k*11)%50, i%10), ""})
			if i <= fundHouses {
				meters = append(meters, []string{id + "-house", "connections", name, "grant", "1", "1h", "0", from, "0", "1"})
				results = append(results, []string{id + "-house", customer, "", "1"})
			}
		}
		f.write(name+".csv", results)
	}
	f.write("agreements.csv", agreements)
	f.write("meters.csv", meters)
	f.run("agreement set agreements.csv --meters meters.csv" + bothAdmins)
	f.run("deposit --account payer/grant --amount 284500.00 --reference tranche-1" + bothAdmins)
	for _, c := range companies {
		f.show("claim submit %s.csv --month %s --key %[1]s.key --yes", c[0], f.month)
	}
}

func (f *fund) verify() {
	f.say("\n== The verifier draws a sample with the fund, and strikes out three rows of kivu\n")
	f.run("claim sample grant/kivu/%s --count 5 --out sample.json --key vera.key", f.month)
	f.run("claim sample sample.json --key grant.key")
	drawn := append(strings.Fields(f.show("claim sample sample.json --key vera.key")), "", "", "")[:3]
	f.run("claim sheet --month %s --sample sample.json --out check.csv --key vera.key", f.month)
	f.fill("check.csv", drawn[:2], "Eligible", "0", "Reason", "not_found")
	f.fill("check.csv", drawn[2:], "Eligible", "0", "Reason", "not_working")
	f.show("claim sign check.csv --key vera.key --yes")

	f.say("\n== The company contests two of them, and the admins uphold one\n")
	f.run("claim sheet --month %s --out contest.csv --key kivu.key", f.month)
	f.fill("contest.csv", drawn[:2], "Contest", "x")
	f.show("claim contest contest.csv --key kivu.key --yes")
	f.run("claim sheet grant/kivu/%s --out decide.csv --key ann.key", f.month)
	f.fill("decide.csv", drawn[:1], "Upheld", "all")
	f.fill("decide.csv", drawn[1:2], "Upheld", "none")
	f.run("claim decide decide.csv" + bothAdmins)
}

func (f *fund) pay() {
	f.say("\n== The time to contest ends. The fund pays, and proves a payment to a donor\n")
	for _, c := range companies {
		f.await("The admins can pay", "claim show grant/%s/%s --key ann.key", c[0], f.month)
	}
	f.run("claim pay --month %s --out transfers.csv"+bothAdmins, f.month)
	statement := [][]string{{"Date", "Reference", "Amount"}}
	for _, transfer := range f.read("transfers.csv")[1:] {
		statement = append(statement, []string{time.Now().UTC().Format(time.DateOnly), transfer[0], "-" + transfer[1]})
	}
	f.write("bank.csv", statement)
	f.run("treasury record-payout --statement bank.csv" + bothAdmins)
	f.show("claim list --key ann.key")
	f.run("claim proof grant/kivu/%s --sample sample.json --out kivu-proof --key ann.key", f.month)
	f.show("receipt verify kivu-proof.json --genesis genesis.json")
}

func (f *fund) fail(err error) { f.err = cmp.Or(f.err, err) }

func (f *fund) say(format string, args ...any) {
	if f.err == nil {
		_, f.err = fmt.Fprintf(f.out, format, args...)
	}
}

// command returns a command of this program. It gets none of the person's settings.
func (f *fund) command(printed bool, format string, args ...any) *exec.Cmd {
	words := strings.Fields(fmt.Sprintf(format, args...))
	if printed {
		f.say("$ %s %s\n", "tallyvault", strings.Join(words, " "))
	}
	cmd := exec.CommandContext(f.ctx, f.program, words...)
	cmd.Dir, cmd.SysProcAttr, cmd.Env = f.dir, endsWithParent(), []string{"XDG_CONFIG_HOME=" + f.dir, "HOME=" + f.dir}
	if _, err := os.Stat(filepath.Join(f.dir, "genesis.json")); err == nil {
		cmd.Env = append(cmd.Env, "TALLYVAULT_GENESIS=genesis.json")
	}
	return cmd
}

// run runs a command, and returns its result.
func (f *fund) run(format string, args ...any) string {
	if f.err != nil {
		return ""
	}
	var messages bytes.Buffer
	cmd := f.command(true, format, args...)
	cmd.Stderr = &messages
	result, err := cmd.Output()
	if err != nil {
		f.fail(fmt.Errorf("%w:\n%s%s", err, result, &messages))
	}
	return string(result)
}

// show is run, and also prints the result.
func (f *fund) show(format string, args ...any) string {
	result := f.run(format, args...)
	for line := range strings.Lines(result) {
		f.say("    %s", line)
	}
	return result
}

// await repeats a command until it prints a text.
func (f *fund) await(text, format string, args ...any) {
	ctx, cancel := context.WithTimeout(f.ctx, fundPatience)
	defer cancel()
	var last []byte
	for range trial.Ticks(ctx, 250*time.Millisecond) {
		if f.err != nil {
			return
		}
		if last, _ = f.command(false, format, args...).CombinedOutput(); bytes.Contains(last, []byte(text)) {
			return
		}
	}
	f.fail(fmt.Errorf("waiting for %q: %w\n%s", text, ctx.Err(), last))
}

func (f *fund) write(name string, rows [][]string) {
	var text bytes.Buffer
	if f.fail(csv.NewWriter(&text).WriteAll(rows)); f.err == nil {
		f.fail(os.WriteFile(filepath.Join(f.dir, name), text.Bytes(), 0o600))
	}
}

// read returns the rows of a sheet. After an error it has only empty titles.
func (f *fund) read(name string) [][]string {
	text, err := os.ReadFile(filepath.Join(f.dir, name))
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

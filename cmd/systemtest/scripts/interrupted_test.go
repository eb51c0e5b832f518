//go:build system

package scripts

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/transport/api"
)

const (
	asAnn  = " --key ann.key --yes"
	asSola = " --key sola.key --yes"

	longRollback = `{"grace_epochs": "9000", "brackets": [
{"from_amount": "0", "quorum": [{"house": "operators", "ppm": 600000}], "vote_window_epochs": "9000", "timelock_epochs": "1", "rollback_window_epochs": "9000"}]}`
)

// A moneyRun is a row of the table of interruptions.
type moneyRun struct {
	line     string
	prepare  func() (id string) // replaces ID in the line
	commands int                // 0 means one
	replans  bool               // a repetition omits the commands that took effect
	takes    bool               // the last command is a take
	want     string             // in the output of the last repetition; "" means the report of an adopted outcome
}

// interruptedFund has a company whose money for houses stays held, while that for energy is released immediately.
func interruptedFund(t *testing.T) *interrupter {
	f := &fund{TB: t, dir: t.TempDir()}
	f.put("rules.txt", longRollback, 0o600)
	f.found("", "--dispute-window 1h --max-reading-age 120d --asset-symbol EUR --treasury rules.txt")
	f.activateCorrections()
	from := monthAgo(2) + "-01"
	f.run("key new --principal sola --role provider --out sola.key")
	f.run("market set --market mwh --dispute-window 1s --from-start" + desk)
	terms := from + "||350.00|none|sola.json|Sola Ltd, " + companyIBANs["sola"]
	f.write("agreements.csv", agreementTitles, "grant|sola|connections|"+terms, "grant|sola|mwh|"+terms)
	f.write("meters.csv", meterTitles, house("h-1", "sola", from), house("h-2", "sola", from), energyMeter("roof", "sola", monthAgo(1)+"-01"))
	f.run("agreement set agreements.csv --meters meters.csv" + desk)
	for i, account := range []string{"treasury", "payer/grant", "provider/sola"} {
		f.run("deposit --account %s --amount 9000.00 --reference start-%d"+desk, account, i)
	}
	return newInterrupter(f)
}

var firstID = regexp.MustCompile(`"id":"(\w{64})"`)

// created returns a step that runs a line, and returns the ID of its first command.
func (f *fund) created(line string) func() string {
	return func() string { return firstID.FindStringSubmatch(f.run("%s --json", line))[1] }
}

func disbursementRuns(f *fund) []moneyRun {
	const submit = "treasury submit --to sola --amount 1.00 --title Roof" + asAnn
	draft, voting := f.created(submit), f.created(submit+" --open")
	return []moneyRun{
		{line: submit + " --out proposal.txt"},
		{line: submit + " --open", commands: 2},
		{line: submit + " --every month --times 2", commands: 2, replans: true, want: "proposed before"},
		{line: "treasury open ID" + asAnn, prepare: draft},
		{line: "treasury cancel ID" + asAnn, prepare: draft},
		{line: "treasury veto ID --reason test" + asAnn, prepare: voting},
		{line: "treasury vote ID --verdict approve" + asAnn, commands: 3, prepare: func() string { return voting() + " " + voting() + " " + voting() }},
		{line: "treasury rollback ID --reason test" + desk, prepare: func() string {
			id := voting()
			f.run("treasury vote %s --verdict approve"+asAnn, id)
			f.run("treasury vote %s --verdict approve --key ben.key --yes", id)
			f.await(`"status": *"executed"`, "treasury show --key ann.key "+id)
			return id
		}},
	}
}

func bankRuns(f *fund) []moneyRun {
	const deposit = "deposit --account treasury --amount 7.00 --reference "
	requested := f.created("treasury withdraw --amount 2.00" + asSola)
	return []moneyRun{
		{line: deposit + "d-1 --out deposit.txt" + desk},
		{line: deposit + "d-2 --post" + asAnn, want: "(?s)Continuing with.*waits for 1 more"},
		{line: "deposit reverse d-1" + desk},
		{line: "treasury debit --account treasury --amount 1.00 --reference fee --note fee" + desk},
		{line: "treasury withdraw --amount 3.00" + asSola},
		{line: "treasury payouts --by-hand --format csv --out list.csv" + desk, commands: 2, takes: true, want: "Wrote list.csv"},
		{line: "treasury record-payout --statement bank.csv" + desk, want: "(?i)recorded", prepare: func() string {
			f.writeBankStatement("list.csv")
			return ""
		}},
		{line: "treasury record-statement bank.csv --bank-account giro" + desk, want: "(?i)recorded"},
		{line: "treasury cancel-withdrawal ID" + asSola, prepare: requested},
		{line: "treasury recall ID" + desk, prepare: requested},
		{line: "treasury payout ID --reference wire-1" + desk, prepare: requested},
		{line: "treasury payout --to sola --amount 4.00 --reference wire-2" + desk},
		{line: "treasury record-payout ID --reference wire-3 --result paid" + desk, prepare: func() string {
			id := requested()
			f.run("treasury payout %s --reference wire-3"+desk, id)
			return id
		}},
	}
}

func claimRuns(f *fund) []moneyRun {
	name := "grant/sola/" + monthAgo(2)
	f.write("in.csv", "Meter|Connections", "h-1|1", "h-2|1")
	sheet := func(file, flags string, changes ...string) func() string {
		return func() string {
			f.run("claim sheet %s --out %s %s", name, file, flags)
			f.fill(file, file, changes...)
			return file
		}
	}
	return []moneyRun{
		{line: "claim submit in.csv --month " + monthAgo(2) + asSola, want: "claimed"},
		{line: "claim sign ID --key vera.key --yes", want: "350.00 EUR struck", prepare: sheet("v.csv", "--key vera.key", "h-1 Eligible=0 Reason=not_found")},
		{line: "claim contest ID" + asSola, want: "contested before", prepare: sheet("c.csv", "--key sola.key", "h-1 Contest=x")},
		{line: "claim decide ID" + desk, want: "nothing to sign", prepare: sheet("d.csv", "--key ann.key", "h-1 Upheld=all")},
	}
}

func releasedClaimRuns(f *fund) []moneyRun {
	paid := "grant/sola/" + monthAgo(1)
	return []moneyRun{
		{line: "claim pay ID --out claims.csv" + desk, commands: 2, takes: true, want: "Wrote claims.csv", prepare: func() string {
			f.write("in.csv", "Meter|kWh", "roof|100")
			f.run("claim submit in.csv --month %s"+asSola, monthAgo(1))
			f.run("claim sheet %s --out energy.csv --key vera.key", paid)
			f.run("claim sign energy.csv --key vera.key --yes")
			f.await("payable", "claim show --key ann.key "+paid)
			return paid
		}},
		{line: "claim correct ID" + desk, want: "nothing to sign", prepare: func() string {
			f.fill("energy.csv", "visits.csv", "roof Eligible=0 Reason=not_found")
			return "visits.csv"
		}},
	}
}

// Each run is killed before and after each of its commands, and repeated. All these runs together sign each command once.
func TestAnInterruptedRunIsCompletedOnce(t *testing.T) {
	t.Parallel()
	p := interruptedFund(t)
	table := slices.Concat(claimRuns(p.fund), disbursementRuns(p.fund), bankRuns(p.fund), releasedClaimRuns(p.fund))
	p.checkComplete(table)
	for _, row := range table {
		p.interruptEverywhere(row)
	}
	for _, check := range []func(){p.otherRunsOnlyMention, p.submitClears, p.concurrentRuns, p.closedPipes, p.endedCommands, p.brokenStore} {
		p.must(os.RemoveAll(p.path("settings/sent")))
		check()
	}
}

func (p *interrupter) interruptEverywhere(row moneyRun) {
	line, commands := row.line, max(row.commands, 1)
	if row.prepare != nil {
		line = strings.Replace(line, "ID", row.prepare(), 1)
	}
	p.takeCount()
	for n := range commands {
		request := n + 1
		if row.replans {
			request = 1
		}
		p.kill(moment{request, false}, line)
		p.kill(moment{request, true}, line)
	}
	out, status := p.shell().Try(line)
	if err := rig.Mismatch(out, status, 0, cmp.Or(row.want, "(?s)took effect already.*accepted")); err != nil {
		p.Errorf("%s: %v", line, err)
	}
	if row.takes { // it is not stored, since a second one changes nothing. The one that never arrived is signed anew
		commands++
	}
	if got := p.takeCount(); got != commands {
		p.Errorf("%s: %d different commands were sent, want %d", line, got, commands)
	}
}

// checkComplete fails for a subcommand of treasury or claim that signs, and has no row.
func (p *interrupter) checkComplete(table []moneyRun) {
	exempt := []string{
		"treasury pause", "treasury unpause", "treasury set-rules", "treasury set-house", "treasury set-payee", "treasury amend", // they set a state
		"treasury queue", "treasury execute", // the cluster does that first
		"claim approve", // it needs a second oracle, and sends as claim sign does
	}
	for _, noun := range []string{"treasury", "claim"} {
		_, list, _ := strings.Cut(p.run("%s --help", noun), "COMMANDS:")
		for _, match := range regexp.MustCompile(`(?m)^   ([a-z][a-z-]+)  `).FindAllStringSubmatch(list, -1) {
			verb := noun + " " + match[1]
			hasRow := slices.ContainsFunc(table, func(r moneyRun) bool { return strings.HasPrefix(r.line, verb+" ") })
			if !hasRow && !slices.Contains(exempt, verb) && strings.Contains(p.run("%s --help", verb), "--valid-for") {
				p.Errorf("%s has no row in the table of interruptions", verb)
			}
		}
	}
}

func withdrawing(euros int) string {
	return fmt.Sprintf("treasury withdraw --amount %d.00"+asSola, euros)
}

func (p *interrupter) wantWithdrawals(euros, want int) {
	p.Helper()
	out := p.run("treasury withdrawals --key ann.key --json")
	if got := regexp.MustCompile(fmt.Sprintf(`"amount": *"%d00"`, euros)).FindAllString(out, -1); len(got) != want {
		p.Errorf("%d withdrawals of %d.00, want %d", len(got), euros, want)
	}
}

func (p *interrupter) wantStored(want int) []string {
	p.Helper()
	files, _ := filepath.Glob(p.path("settings/sent/*.json"))
	if len(files) != want {
		p.Fatalf("want %d stored commands: %v", want, files)
	}
	return files
}

func (p *interrupter) otherRunsOnlyMention() {
	p.must(rig.Lacks(p.hold(moment{1, false}, withdrawing(110))(os.Interrupt), "repeat this run unchanged"))
	p.expect(0, withdrawing(110)+" --check", "does not send withdraw")
	p.expect(0, withdrawing(110)+" --dry-run", "does not send withdraw")
	p.expect(0, withdrawing(11), "does not send withdraw", "110.00")
	p.wantWithdrawals(110, 0)
	p.expect(0, withdrawing(11), "can no longer count", "requested twice")
	p.wantWithdrawals(11, 2)

	p.kill(moment{1, true}, withdrawing(12))
	p.expect(0, withdrawing(13), "TOOK EFFECT")
	p.ask(withdrawing(12), new(api.Outcome))
	p.wantWithdrawals(12, 1)
	p.wantStored(0)

	const submit = "treasury submit --to sola --amount 5.00 --title Shed"
	p.kill(moment{1, false}, submit+asAnn)
	p.expect(0, submit+" --key ben.key --yes", "does not send propose")
	p.wantStored(1)
}

func (p *interrupter) submitClears() {
	p.kill(moment{1, false}, withdrawing(14))
	p.run("submit %s", p.wantStored(1)[0])
	p.wantStored(0)
	p.wantWithdrawals(14, 1)
}

func (p *interrupter) concurrentRuns() {
	end := p.hold(moment{1, true}, withdrawing(15))
	p.expect(0, withdrawing(15), "requested twice")
	end(os.Kill)
	p.wantWithdrawals(15, 2)
}

// endedCommands checks that an expired command, and an overtaken setting, are signed anew.
func (p *interrupter) endedCommands() {
	p.kill(moment{1, false}, withdrawing(16)+" --valid-for 1s")
	p.await("can no longer count", withdrawing(16)+" --check")
	p.run("%s", withdrawing(16))
	p.wantWithdrawals(16, 1)

	p.kill(moment{1, true}, "treasury pause --reason test"+asAnn)
	p.run("treasury unpause" + desk)
	p.expect(0, "treasury pause --reason test"+asAnn, "does not send pause", "accepted")
	p.wantStored(0)
}

// intoClosedPipe runs a line whose results nobody reads, and checks that it ends as other programs do.
func (p *interrupter) intoClosedPipe(line string) {
	p.Helper()
	reader, writer, err := os.Pipe()
	p.must(err)
	defer writer.Close()
	p.must(reader.Close())
	var messages strings.Builder
	cmd := p.command(p.Context(), line)
	cmd.Stdout, cmd.Stderr = writer, &messages
	p.must(cmd.Start())
	err = cmd.Wait()
	if cmd.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGPIPE {
		p.Errorf("%s ends with %v:\n%s", line, err, &messages)
	}
}

// closedPipes checks that a closed pipe ends a run, unless that has commands left to send.
func (p *interrupter) closedPipes() {
	const deposit = "deposit --account treasury --amount 8.00 --reference "
	for _, line := range []string{withdrawing(18), withdrawing(18) + " --json --wait-final", deposit + "p-1" + desk, deposit + "p-2 --json --post" + asAnn} {
		p.intoClosedPipe(line)
		p.wantStored(0)
	}
	p.wantWithdrawals(18, 2)

	const submit = "treasury submit --to sola --amount 6.00 --title Gate --open" + asAnn
	p.takeCount()
	p.intoClosedPipe(submit)
	p.expect(0, submit, "Continuing with propose")
	p.wantStored(0)
	if got := p.takeCount(); got != 2 {
		p.Errorf("%d different commands were sent, want 2", got)
	}
}

func (p *interrupter) brokenStore() {
	p.put("settings/sent", "a file in the place of the folder", 0o600)
	p.expect(0, withdrawing(17), "warning: the signed command is not stored")
	p.wantWithdrawals(17, 1)
}

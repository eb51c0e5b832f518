//go:build system

package payments

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/keytext"
)

// An admin has a computer of her own, with her key, her files, and the program's settings and state.
type admin struct {
	rig.Shell
	name string
}

func (a *admin) path(name string) string { return filepath.Join(a.Dir, name) }

// office drives a running cluster with three admins, of whom two must sign.
type office struct {
	*testing.T
	admins []*admin
	node   *client.Client // only reads, once the committee is founded
	posted []posted       // the oldest first
	steps  []string
}

// A posted command waits for the second admin.
type posted struct {
	id          string
	author      *admin
	isStatement bool
}

func (o *office) must(err error) {
	if o.Helper(); err != nil {
		o.Fatal(err)
	}
}

// newOffice founds a committee whose disbursements are final within a second, and registers payers and suppliers.
func newOffice(t *testing.T, iban string) *office {
	o := &office{T: t}
	t.Cleanup(o.printSteps)
	g, err := genesis.Preset(genesis.ProfileCustom)
	o.must(err)
	const long = 100_000
	g.Asset, g.Markets, g.BlockMs, g.EpochBlocks = genesis.Asset{Name: "Euro", Symbol: "EUR", Decimals: 2}, g.Markets[:1], 250, 1
	g.Treasury = &genesis.Treasury{GraceEpochs: long, Brackets: []genesis.Bracket{{
		Quorum: []genesis.Quorum{{House: "operators", Ppm: 600_000}}, VoteWindowEpochs: long, TimelockEpochs: 1, RollbackWindowEpochs: 1,
	}}}
	places, err := trial.LoopbackAddresses(3)
	o.must(err)
	dir := testrun.FastDir(t)
	committee, err := trial.NewCommittee(trial.Config{Name: "coop", Dir: dir, Nodes: places, Genesis: g, Oracles: 1})
	o.must(err)
	for _, seat := range committee.Seats {
		rig.Shell{TB: t, Dir: dir}.Serve(seat.Dir, "--rate-limit off --genesis "+committee.File)
	}
	for i, key := range committee.Admins {
		a := &admin{name: committee.Genesis.Principals[i].Principal, Shell: rig.Shell{TB: t, Dir: testrun.FastDir(t)}}
		a.Env = []string{"TALLYVAULT_SETTINGS_DIR=" + a.path("settings")}
		private, err := keytext.FromSeed(keyfile.Ed25519, [32]byte(key.Seed()))
		o.must(err)
		o.must(keyfile.Write(a.path("my.key"), private, ""))
		a.Expect(0, fmt.Sprintf("use --genesis %s --key my.key --holder Coop --iban %s", committee.File, iban))
		o.admins = append(o.admins, a)
	}
	o.node, err = committee.Client(committee.Admins[0], committee.URLs...)
	o.must(err)
	rig.Await(t, "the newest protocol version", func() error { return committee.ActivateRules(t.Context(), o.node) })
	for _, name := range payers {
		_, err := committee.RegisterPrincipal(t.Context(), o.node, name, genesis.RolePayer)
		o.must(err)
	}
	for _, s := range suppliers {
		o.must(committee.SubmitAsAdmins(t.Context(), o.node, &fsm.SetPayee{Payee: s.id, Address: s.name + ", " + s.iban}))
	}
	return o
}

func (o *office) note(format string, args ...any) {
	o.steps = append(o.steps, fmt.Sprintf(format, args...))
}

func (o *office) printSteps() {
	if o.Failed() || testing.Verbose() {
		o.Log(strings.Join(o.steps, "\n"))
	}
}

// run types a command line. It fails unless the command succeeds, or is refused with one of some patterns.
func (o *office) run(a *admin, line string, refusals ...string) (out string, done bool) {
	o.Helper()
	out, status := a.Try(line)
	const most = 40
	shown := strings.Split(strings.TrimSpace(out), "\n")
	if len(shown) > 2*most {
		shown = slices.Concat(shown[:most], []string{"..."}, shown[len(shown)-most:])
	}
	o.note("%s$ tallyvault %s (exit status %d)\n    %s", a.name, line, status, strings.Join(shown, "\n    "))
	if status != 0 && !slices.ContainsFunc(refusals, func(pattern string) bool { return has(out, pattern) }) {
		o.Fatalf("%s cannot go on after: tallyvault %s\n%s", a.name, line, out)
	}
	return out, status == 0
}

func has(out, pattern string) bool { return regexp.MustCompile(pattern).MatchString(out) }

// find returns the first group of a pattern in an output, or "".
func find(out, pattern string) string {
	if match := regexp.MustCompile(pattern).FindStringSubmatch(out); match != nil {
		return match[1]
	}
	return ""
}

// post runs a command line with --post, and notes the commands that wait from then on.
func (o *office) post(a *admin, line string, refusals ...string) (out string, done bool) {
	o.Helper()
	out, done = o.run(a, line+" --post --yes", refusals...)
	inbox, err := o.node.Inbox(o.Context())
	o.must(err)
	for _, p := range inbox.Commands {
		id := p.Command.Identity().String()[:12]
		if len(p.Declined) == 0 && !slices.ContainsFunc(o.posted, func(known posted) bool { return known.id == id }) {
			o.posted = append(o.posted, posted{id, a, strings.Contains(line, "record-statement")})
		}
	}
	return out, done
}

// save puts a file on an admin's computer, and returns its name.
func (o *office) save(a *admin, content string) string {
	name := o.newName()
	o.must(os.WriteFile(a.path(name), []byte(content), 0o600))
	return name
}

func (o *office) newName() string { return fmt.Sprint("file-", len(o.steps)) }

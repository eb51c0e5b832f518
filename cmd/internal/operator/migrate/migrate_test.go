package migrate

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/transport/api"
)

func openStored(t *testing.T) (shell, *Dir) {
	s := unpack(t)
	d, err := Open(s.path("migration"))
	s.must(err)
	return s, d
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want an error with %q", err, text)
	}
}

// A node's answers count only if the cosigned receipts lead to them.
func TestReceiptsProveTheAnswers(t *testing.T) {
	s, d := openStored(t)
	archive, err := OpenArchive(s.path("migration"))
	s.must(err)
	defer archive.Close()
	h, err := readHistory(archive, 0)
	s.must(err)
	for want, change := range map[string]func(a *answers){
		"":                                       func(*answers) {},
		"payer/city has 98751, and its receipts": func(a *answers) { a.export.Accounts[0].Balance = "98751" },
		"payer/city has 0, and its receipts":     func(a *answers) { a.export.Accounts = a.export.Accounts[1:] },
		"payer/eve has 5, and its receipts": func(a *answers) {
			a.export.Accounts = append(a.export.Accounts, api.Account{Account: "payer/eve", Balance: "5"})
		},
		"meter mill-0 has the register 7": func(a *answers) { a.meters[0].Base.Register = 7 },
		"meter mill-0 has the register 0": func(a *answers) { a.meters[0].Base = nil },
	} {
		var a answers
		for _, b := range d.State.Balances {
			a.export.Accounts = append(a.export.Accounts, api.Account{Account: b.Account, Balance: storedBalances[b.Account]})
		}
		a.export.Accounts = append(a.export.Accounts, api.Account{Account: "external/BLOCK", Balance: storedBalances["external/BLOCK"]})
		for _, m := range d.State.Meters {
			if m.hasRegister() {
				a.meters = append(a.meters, api.Meter{Meter: m.Meter, Base: &api.Base{Register: api.Uint64(m.Register)}})
			}
		}
		change(&a)
		if err := h.compare(a); want != "" || err != nil {
			wantError(t, err, cmp.Or(want, "nothing: they agree"))
		}
	}
	if err := new(Dir).fill(answers{status: api.Status{TreeSize: api.Uint64(h.leaves - 1)}}, archive); !errors.Is(err, errBusy) {
		t.Errorf("a command during the reading: got %v", err)
	}
}

func TestChangedFilesAreRefused(t *testing.T) {
	for _, c := range []struct{ file, old, new, want string }{
		{stateName, `"98750"`, `"98751"`, "do not belong together"},
		{stateName, `"balances"`, `"balance"`, "is corrupt"},
		{ReferencesName, "Bank 1", "Bank 7", "do not belong together"},
		{ReferencesName, `"state": "`, `"state": "0`, "is corrupt"},
		{stateName, `"version": 1`, `"version": 2`, "in format version 2"},
	} {
		s := unpack(t)
		s.write("migration/"+c.file, strings.Replace(s.read("migration/"+c.file), c.old, c.new, 1))
		_, err := Open(s.path("migration"))
		wantError(t, err, c.want)
		if _, newer := errors.AsType[*format.NewerError](err); newer == strings.Contains(err.Error(), "no complete migration") {
			t.Errorf("only damage needs another reading: %v", err)
		}
	}
}

// A transfer cannot be taken out unnoticed, and line ends of Windows change nothing.
func TestReferencesHaveTheirID(t *testing.T) {
	s, d := openStored(t)
	text := s.read("migration/" + ReferencesName)
	for text, same := range map[string]bool{"\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"): true, strings.Replace(text, "Bank 1", "Bank 7", 1): false} {
		s.write("copy.json", text)
		r, err := ReadReferences(s.path("copy.json"))
		if err != nil || (r.ID() == d.ID()) != same {
			t.Errorf("id %s of %s, %v", r.ID(), d.ID(), err)
		}
	}
	for reference, want := range map[string]bool{" bank   1": true, "BANK 4": true, "bank 5": false, "wire 2": false} {
		if _, found := d.References.Find(reference, false); found != want {
			t.Errorf("%q is a used deposit: %v", reference, found)
		}
	}
}

func TestGenesisCarriesTheRules(t *testing.T) {
	_, d := openStored(t)
	config := trial.Config{Name: "other", Dir: t.TempDir(), Oracles: 1}
	config.Genesis, _ = genesis.Preset(genesis.ProfileDemo)
	for i := range 3 {
		config.Nodes = append(config.Nodes, trial.NodeAddresses{Peer: fmt.Sprint("127.0.0.1:700", i), API: fmt.Sprint("127.0.0.1:800", i)})
	}
	other, err := trial.NewCommittee(config)
	if err != nil {
		t.Fatal(err)
	}
	choices := Choices{Nodes: other.Genesis.Nodes, PublicRecords: true, Without: []string{"ben", "sunny"}}
	_, err = d.Genesis(choices, time.Now())
	wantError(t, err, "no such admin or oracle")
	choices.Without = []string{"ben", "dora", "cleo"}
	_, err = d.Genesis(choices, time.Now())
	wantError(t, err, "would have only 1")
	choices.Without = choices.Without[:2]
	g, err := d.Genesis(choices, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, p := range g.Principals {
		names = append(names, p.Principal)
	}
	got := fmt.Sprint(names, g.AdminThreshold, g.OracleWeights, g.Houses, g.Markets[1].UnitPrice, g.Treasury.FourEyesAbove, g.PublicRecords, g.Asset == genesis.Asset{})
	if want := "[ann cleo olga city] 2 [{energy olga 1} {water olga 2}] [{operators [{ann 1} {cleo 1}]}] 200 90000 true true"; got != want || IDIn(g) != d.ID() {
		t.Errorf("genesis of %q has\n%s, want\n%s", g.Name, got, want)
	}
	d.References.Transfers = nil // another state
	wantError(t, d.save(), "the old cluster has changed")
	_, err = d.NewGenesis()
	wantError(t, err, "not for the migration")
}

func TestOldNodeMustHaveTheState(t *testing.T) {
	s, d := openStored(t)
	s.must(d.CheckStopped(s.path("o1")))
	wantError(t, d.CheckStopped(s.path("migration/archive")), "no directory of an old node")
	d.State.Leaves += 1 << 20
	wantError(t, d.CheckStopped(s.path("o1")), "lacks decisions")
}

func TestDamagedArchiveIsNamed(t *testing.T) {
	const leaves = "migration/archive/journal/leaves/0000000000.plain"
	for _, damage := range []func(s shell){
		func(s shell) { s.must(os.RemoveAll(s.path("migration/archive/journal"))) },
		func(s shell) { s.must(os.Remove(s.path("migration/archive/checkpoint"))) },
		func(s shell) { s.write(leaves, s.read(leaves)[:999]) },
		func(s shell) { s.write(leaves, strings.Replace(s.read(leaves), "Bank 1", "Bank 7", 1)) },
	} {
		s, d := openStored(t)
		s.must(d.CheckArchive(func(uint64, uint64) {}))
		damage(s)
		wantError(t, d.CheckArchive(func(uint64, uint64) {}), "Copy it again")
	}
	s := unpack(t)
	s.write("cut.json", s.read("o1/genesis.json")[:99])
	_, err := ReadOldGenesis(s.path("cut.json"))
	wantError(t, err, "is corrupt or the wrong file")
}

func TestPlace(t *testing.T) {
	s := unpack(t)
	s.must(os.MkdirAll(s.path("o1/keys"), 0o700))
	s.write("o1/keys/node.key", "")
	s.must(errors.Join(checkPlace(s.path("migration")), checkPlace(s.path("new/below"))))
	wantError(t, checkPlace(s.path("o1")), "is no migration")
	wantError(t, checkPlace(s.path("o1/migration")), "directory of a node")
	s.must(os.Symlink(s.path("o1/journal"), s.path("link")))
	wantError(t, checkPlace(s.path("link/migration")), "directory of a node")
}

func TestScopesDoNotWiden(t *testing.T) {
	for _, c := range []struct {
		role          string
		granted, want []string
	}{
		{"provider", []string{"submit_reading", "withdraw"}, nil},
		{"provider", []string{"submit_reading"}, []string{"submit_reading"}},
		{"payer", nil, []string{"read"}},
		{"auditor", nil, nil},
		{"oracle", []string{"read", "vote"}, []string{"vote"}},
	} {
		if got := carriedScopes(c.role, c.granted); !slices.Equal(got, c.want) {
			t.Errorf("%s with %v gets %v", c.role, c.granted, got)
		}
	}
}

// An old register keeps its time, so its market must accept that time for long enough.
func TestRoomForBaselines(t *testing.T) {
	const day = 24 * 3_600_000
	for age, want := range map[int64]int64{3 * day: 7 * day, 4 * day: 35 * day, 20*day + 1: 51 * day} {
		s := State{
			Markets: []genesis.Market{{Market: "energy", MaxReadingAgeMs: 7 * day}, {Market: "water", MaxReadingAgeMs: 7 * day}},
			Meters:  []Meter{{Market: "energy", MeterRow: fsm.MeterRow{CountsFrom: 100*day - age}}, {Market: "water"}},
		}
		if rows := s.withRoomForBaselines(time.UnixMilli(100 * day)); rows[0].MaxReadingAgeMs != want || rows[1] != s.Markets[1] || s.Markets[0].MaxReadingAgeMs != 7*day {
			t.Errorf("a register of %d days: %+v", age/day, rows)
		}
	}
}

func TestLongNameKeepsTheID(t *testing.T) {
	const id = "0123456789abcdef"
	g := &genesis.Signed{Genesis: genesis.Genesis{Name: clusterName(strings.Repeat("é", 64), id)}}
	if len(g.Name) > maxName || !utf8.ValidString(g.Name) || IDIn(g) != id {
		t.Errorf("name %q", g.Name)
	}
}

package readiness

import (
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cluster/audit"
	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/transport/api"
)

const now = int64(1_800_000_000_000)

// good returns the answers of a cluster that can go live.
func good() *Snapshot {
	g := &genesis.Signed{}
	g.EpochBlocks, g.BlockMs, g.Cosigners = 3600, 1000, 2
	s := &Snapshot{
		Genesis: g, Commits: true, Finalises: true,
		Exports:    Exports{Entry: 9, Sums: []ExportSum{{"node-a", "aaaaaaaaaa"}, {"node-b", "aaaaaaaaaa"}, {"node-c", "aaaaaaaaaa"}}},
		Replay:     Replay{Node: "node-a", Took: time.Second, Report: audit.Report{Leaves: 9, Conserved: true, Checkpoint: proof.Checkpoint{Size: 9}}},
		Dashboards: Dashboards{Queries: 30, Nodes: 3},
		Gate:       &GateReport{Format: gateFormat, Result: passed, Version: "v1", Data: true, Programs: map[string]string{"tallyvault-linux-amd64": "cafe"}},
	}
	for _, name := range gateSteps {
		s.Gate.Steps = append(s.Gate.Steps, GateStep{Name: name, Result: passed})
	}
	for _, name := range []string{"node-a", "node-b", "node-c"} {
		n := Node{Name: name, URL: "https://" + name, Status: api.Status{Now: now}}
		n.Proof.Value, n.Cosigned.Value = new(uint64), 9
		n.Markets.Value = []Market{{Name: "energy", Meters: true, Receipts: 5}, {Name: "storage"}}
		n.Services.Value = []api.ProviderService{served(990_000, time.Second), {Provider: "gone"}}
		steady := api.GovernorSeries{State: "steady", Judgements: []api.GovernorJudgement{{State: "steady"}}}
		n.Governor.Value = api.Governor{Economy: &steady, Markets: []api.GovernorMarket{
			{Market: "energy", Stage: "live", GovernorSeries: steady}, {Market: "storage", Stage: "live", GovernorSeries: api.GovernorSeries{State: "unknown"}},
		}}
		n.Report.Value = api.NodeReport{
			Program: "cafe", LedgerAudits: api.AuditCount{Balanced: 2}, ReceiptChecks: api.CheckCount{Proved: 700},
			Violations: api.Violations{Since: now}, Metrics: api.MetricCheck{Declared: 80},
		}
		s.Nodes = append(s.Nodes, n)
	}
	return s
}

// served is the service of a provider with this availability and latency.
func served(ppm uint32, latency time.Duration) api.ProviderService {
	ms := latency.Milliseconds()
	return api.ProviderService{Provider: "sunny", Expected: 100, AvailabilityPpm: &ppm, LatencyMs: &ms}
}

func serves(ppm uint32, latency time.Duration) func(*Node) {
	return func(n *Node) { n.Services.Value = []api.ProviderService{served(ppm, latency)} }
}

// market puts the first market into a stage and a state.
func market(stage, state string) func(*Node) {
	series := api.GovernorSeries{State: state, Judgements: []api.GovernorJudgement{{State: state}}}
	if state == "unsteady" {
		series.Judgements[0].Changes = []api.GovernorChange{{Figure: "volume", Ppm: 300_000}}
	}
	return func(n *Node) {
		n.Governor.Value.Markets[0] = api.GovernorMarket{Market: "energy", Stage: stage, GovernorSeries: series}
	}
}

func verdict(t *testing.T, s *Snapshot, id string) Verdict {
	t.Helper()
	i := slices.IndexFunc(rows, func(r Row) bool { return r.ID == id })
	if i < 0 {
		t.Fatalf("there is no row %s", id)
	}
	return rows[i].judge(s)
}

func TestReady(t *testing.T) {
	r := Judge(good())
	if !r.Ready || !strings.HasPrefix(r.Text(terminal.None), "Ready: all ") {
		t.Errorf("%s", r.Text(terminal.None))
	}
}

// all changes the answers of every node.
func all(change func(*Node)) func(*Snapshot) {
	return func(s *Snapshot) {
		for i := range s.Nodes {
			change(&s.Nodes[i])
		}
	}
}

// one changes the answers of node-b.
func one(change func(*Node)) func(*Snapshot) { return func(s *Snapshot) { change(&s.Nodes[1]) } }

func openFor(age time.Duration) func(*Node) {
	return func(n *Node) {
		n.Markets.Value = []Market{{Name: "energy", Epochs: 72, Meters: true, Receipts: 1, Disputes: []api.Dispute{{Market: "energy", Number: 3, OpenedAt: now - age.Milliseconds()}}}}
	}
}

func lockedFor(age time.Duration) func(*Node) {
	return func(n *Node) {
		n.Timelocked.Value = []api.Disbursement{{ID: "d1", Timelocked: &api.Moment{At: now - age.Milliseconds()}}}
	}
}

func tried(list ...api.Violation) func(*Node) {
	return func(n *Node) { n.Report.Value.Violations.Newest = list }
}

// monthly makes the first market one of claims, after other changes.
func monthly(changes ...func(*Node)) func(*Snapshot) {
	return all(func(n *Node) {
		for _, change := range changes {
			change(n)
		}
		n.Markets.Value[0].Monthly, n.Governor.Value.Markets[0].Monthly = true, true
		n.Services.Value, n.Claims.Value = []api.ProviderService{{Provider: "sola"}}, []api.Claim{{Provider: "sola"}}
	})
}

func claimOverdue(market string) func(*Node) {
	return func(n *Node) {
		n.Conditions = []api.Condition{{Condition: api.ClaimOverdue, Object: "grant/sola/2026-11", Market: market}}
	}
}

func overdue(count api.Uint64) func(*Node) {
	return func(n *Node) { n.Treasury.Value.Executor = api.Executor{Overdue: count, OldestAge: 1000} }
}

func step(name, result string) func(*Snapshot) {
	return func(s *Snapshot) {
		for i := range s.Gate.Steps {
			if s.Gate.Steps[i].Name == name {
				s.Gate.Steps[i] = GateStep{name, result, "the reason"}
			}
		}
	}
}

func TestRows(t *testing.T) {
	day := 24 * time.Hour
	for _, c := range []struct {
		row, what string
		change    func(*Snapshot)
		want      State
		text      string // in figure or reason
	}{
		{"conditions", "a critical one", func(s *Snapshot) {
			s.Conditions = []api.Condition{{Condition: "disk_full", Severity: api.Critical, Sentence: "The disk is full."}}
		}, Red, "disk_full: The disk is full."},
		{"conditions", "a critical one that one node invents", func(s *Snapshot) {
			s.Conditions = []api.Condition{{Condition: "money_lost", Severity: api.Critical, Object: "treasury", Sentence: "All is lost."}}
			s.Nodes[1].Conditions = s.Conditions
		}, Red, "All is lost. (Only node-b reports this.)"},
		{"conditions", "a node invents members", one(func(n *Node) { n.Others = []string{"node-a", "evil"} }), Red, "node-b lists other members than the committee has proved: node-a and evil."},
		{"conditions", "a warning", func(s *Snapshot) {
			s.Conditions = []api.Condition{{Condition: "disk_low", Severity: api.Warning, Object: "node-a"}}
		}, Green, "1 warning: disk_low (node-a)"},
		{"conditions", "an election", func(s *Snapshot) { s.Commits = false }, Red, "nothing is accepted"},
		{"conditions", "a majority that only a liar sees", func(s *Snapshot) { s.Nodes[0].Silent, s.Nodes[2].Silent = "dead", "dead" }, Red, "1 of 3 nodes answer"},
		{"conditions", "a majority that is too small if a node may lie", func(s *Snapshot) {
			s.Genesis.Cosigners, s.Nodes[0].Silent = 3, "dead"
		}, Red, "2 of 3 nodes answer; commands need 3 and a leader."},
		{"conditions", "no checkpoints", func(s *Snapshot) { s.Finalises = false }, Red, "nothing becomes final"},

		{"backlog", "49 overdue", all(overdue(49)), Green, "49 overdue payments"},
		{"backlog", "50 overdue", all(overdue(50)), Red, "The oldest was approved 1 s ago"},
		{"backlog", "one node says so", one(overdue(math.MaxUint64)), Red, "Only node-b says so"},
		{"backlog", "one node hides it", func(s *Snapshot) { all(overdue(60))(s); one(overdue(0))(s) }, Red, "Only node-a and node-c say so"},
		{"backlog", "one node is dead", one(func(n *Node) { n.Silent = "dead" }), Green, "No figure from node-b (dead)"},
		{"backlog", "two are dead", func(s *Snapshot) { s.Nodes[0].Silent, s.Nodes[2].Silent = "dead", "dead" }, Grey, "node-a and node-c (dead)"},

		{"timelock", "six days", all(lockedFor(6 * day)), Green, "0 payments"},
		{"timelock", "eight days", all(lockedFor(8 * day)), Red, "d1"},
		{"timelock", "no timelock in an answer", one(func(n *Node) { n.Timelocked.Value = []api.Disbursement{{}} }), Green, ""},

		{"exports", "one differs", func(s *Snapshot) { s.Exports.Sums[1].Sum = "bbbbbbbbbb" }, Red, "node-a and node-c have aaaaaaaa; node-b has bbbbbbbb."},
		{"exports", "they could not be compared", func(s *Snapshot) { s.Exports = Exports{Why: "Busy."} }, Grey, "Busy."},
		{"exports", "a minority answers", func(s *Snapshot) { s.Nodes[0].Silent, s.Nodes[2].Silent = "dead", "dead" }, Grey, "Only 1 of 3 nodes answer"},

		{"settlement_audit", "one failed", one(func(n *Node) { n.Report.Value.LedgerAudits.Failed = 1 }), Red, "node-b"},
		{"settlement_audit", "none yet", one(func(n *Node) { n.Report.Value.LedgerAudits = api.AuditCount{} }), Grey, "No audit has ended yet on node-b"},
		{"settlement_audit", "a node is dead", one(func(n *Node) { n.Silent = "dead" }), Grey, "No figure from node-b (dead)"},

		{"providers", "too little", all(serves(950_000, 0)), Red, "sunny delivered 95 %"},
		{"providers", "too late", all(serves(1_000_000, 5*time.Second)), Red, "sunny needs 5 s"},
		{"providers", "one node says so", one(serves(1, 0)), Red, "Only node-b says so"},
		{"providers", "a silent meter among many", all(func(n *Node) {
			n.Conditions = []api.Condition{{Condition: api.MeterSilent, Object: "roof-7"}}
		}), Red, "1 of 1 provider, 1 silent meter Nothing comes from roof-7."},
		{"providers", "none", all(func(n *Node) { n.Services.Value = nil }), Grey, "No reading was due"},
		{"providers", "most meters are late", all(func(n *Node) { n.Services.Value[0].Meters, n.Services.Value[0].LateMeters = 3, 2 }), Red, "more than an interval late from 2 of 3 meters"},
		{"providers", "some are", all(func(n *Node) { n.Services.Value[0].Meters, n.Services.Value[0].LateMeters = 4, 2 }), Green, ""},
		{"providers", "claims", monthly(), Green, "1 of 1 provider, 0 silent meters, 0 missing claims"},
		{"providers", "a missing claim", monthly(claimOverdue("")), Red, "grant/sola/2026-11"},
		{"providers", "a late verdict", monthly(claimOverdue("energy")), Green, ""},
		{"providers", "no meter", all(func(n *Node) { n.Markets.Value, n.Services.Value = nil, nil }), Green, "does not apply"},
		{"providers", "one node hides all meters", func(s *Snapshot) { all(serves(1, 0))(s); s.Nodes[0].Markets.Value = nil }, Red, ""},

		{"violations", "one", one(func(n *Node) {
			n.Report.Value.Violations = api.Violations{Count: 1, Since: now, Newest: []api.Violation{{Principal: "eve\x1b[2J", Command: "deposit"}}}
		}), Green, `eve\u001b[2J tried deposit on node-b`},
		{"violations", "one key on every node, and reads", all(tried(api.Violation{Principal: "eve", Commands: 900}, api.Violation{Principal: "ada"})), Green, "by ada and eve"},
		{"violations", "commands of two people", all(tried(api.Violation{Principal: "eve", Commands: 1}, api.Violation{Principal: "ada", Commands: 1})), Red, "ada and eve signed commands"},
		{"violations", "and one key is revoked", all(tried(api.Violation{Principal: "eve", Commands: 1, Ended: true}, api.Violation{Principal: "ada", Commands: 1})), Green, "by ada and eve"},
		{"violations", "more than can be counted", all(func(n *Node) { n.Report.Value.Violations.Count = math.MaxUint64 }), Green, "18,446,744,073,709,551,615"},

		{"disputes", "young", all(openFor(2 * time.Hour)), Green, "0 of 1 open dispute late"},
		{"disputes", "old", all(openFor(4 * time.Hour)), Red, "more than 3 epochs, which are 3 h: energy/3. Decide them, or let the parties agree. This limit is stricter than that of the market, which permits 72 epochs (3 days)."},

		{"disputes", "a contest in its time", monthly(openFor(72 * time.Hour)), Green, "0 of 1"},
		{"disputes", "and after it", monthly(openFor(73 * time.Hour)), Red, "energy/3 (a contest, after the 3 days of its market)"},

		{"replay", "a difference", func(s *Snapshot) { s.Replay.Report.FirstMismatch = &audit.Mismatch{Leaf: 4, Reason: "another root"} }, Red, "leaf 4: another root"},
		{"replay", "the sums differ", func(s *Snapshot) { s.Replay.Report.Conserved = false }, Red, "debits and credits"},
		{"replay", "left out", func(s *Snapshot) { s.Replay = Replay{Why: "It was left out."} }, Grey, "left out"},
		{"replay", "nothing cosigned", func(s *Snapshot) { s.Replay.Report.Checkpoint = proof.Checkpoint{} }, Grey, "not cosigned"},

		{"replay", "a node hides newer leaves", func(s *Snapshot) { s.Replay.Skipped = []string{"node-b shows 4 of 9 leaves."} }, Green, "node-b shows 4 of 9 leaves."},

		{"markets", "one is silent", all(func(n *Node) { n.Markets.Value[0].Receipts = 0 }), Red, "energy"},
		{"markets", "none is used", all(func(n *Node) { n.Markets.Value[0].Meters = false }), Green, "does not apply"},
		{"markets", "only rejections", all(func(n *Node) { n.Markets.Value[0].Receipts, n.Markets.Value[0].Rejected = 0, 9 }), Red, "every reading was rejected"},
		{"markets", "no claim yet", monthly(func(n *Node) { n.Markets.Value[0].Receipts = 0 }), Grey, "No claim was decided"},
		{"markets", "a late verdict", monthly(claimOverdue("energy")), Red, "The verdict is overdue in grant/sola/2026-11"},
		{"markets", "an error", all(func(n *Node) { n.Markets.Err = errors.New("broken") }), Grey, "broken"},

		{"economics", "a change", all(func(n *Node) {
			n.Governor.Value.Economy = &api.GovernorSeries{State: "steady", Judgements: []api.GovernorJudgement{{Changes: []api.GovernorChange{{Figure: "volume", Ppm: -123_456}}}}}
		}), Red, "volume -12.3 %"},
		{"economics", "a monthly market beside others", monthly(market("live", "unsteady")), Red, "Against the month before"},
		{"economics", "too new", all(func(n *Node) { n.Governor.Value.Economy = &api.GovernorSeries{State: "unknown", Advice: "Wait."} }), Grey, "Wait."},
		{"economics", "no answer about it", all(func(n *Node) { n.Governor.Value.Economy = nil }), Grey, ""},

		{"governor", "steady in rehearsal", all(market("rehearsal", "steady")), Green, "The admins can let energy go live."},
		{"governor", "unsteady, and live without a rehearsal", all(market("live", "unsteady")), Red, "energy (volume +30.0 %), which went live without a rehearsal"},
		{"governor", "unsteady after its rehearsal", all(func(n *Node) { market("live", "unsteady")(n); n.Markets.Value[0].Rehearsed = true }), Green, "1 live, 0 steady in rehearsal, 0 not; look at energy (volume +30.0 %)"},
		{"governor", "unsteady in rehearsal", all(market("rehearsal", "unsteady")), Red, "energy (volume +30.0 %)"},
		{"governor", "nearly steady", all(func(n *Node) { n.Governor.Value.Markets[0].State = "unsteady" }), Grey, "more epochs without a change in energy"},
		{"governor", "new in rehearsal", all(market("rehearsal", "unknown")), Grey, "That takes two weeks of energy."},
		{"governor", "new and live", all(market("live", "unknown")), Grey, "two weeks of energy, which went live without a rehearsal"},
		{"governor", "only rare connections", monthly(market("live", "unknown"), func(n *Node) { n.Markets.Value[0].Connections = true }), Grey, "too few months to judge energy"},
		{"governor", "without a meter", all(func(n *Node) { n.Markets.Value = nil }), Green, "does not apply"},

		{"validation", "a failure among many proofs for strangers", one(func(n *Node) {
			n.Report.Value.ReceiptChecks = api.CheckCount{Proved: 12_000, Failed: 11}
		}), Red, "11 failed proofs They failed on node-b."},
		{"validation", "a liar claims many proofs", func(s *Snapshot) {
			s.Nodes[1].Report.Value.ReceiptChecks = api.CheckCount{Proved: math.MaxUint64}
			s.Nodes[2].Report.Value.ReceiptChecks.Failed = 1
		}, Red, "1 failed proof They failed on node-c."},
		{"validation", "great numbers", all(func(n *Node) { n.Report.Value.ReceiptChecks.Failed = math.MaxUint64 }), Red, "node-b"},
		{"validation", "a proof that does not verify", one(func(n *Node) { n.Proof.Err = &proof.Error{Part: proof.PartLeaf, Err: errors.New("another root")} }), Red, "another root"},
		{"validation", "a node withholds its proof", one(func(n *Node) { n.Proof.Err = context.DeadlineExceeded }), Grey, "was not proved by node-b"},
		{"validation", "a node shows no receipt", one(func(n *Node) { n.Proof.Value = nil }), Grey, "none are shown by node-b"},
		{"validation", "none", all(func(n *Node) { n.Proof.Value = nil }), Grey, "no receipt yet"},

		{"dashboards", "a refused query", func(s *Snapshot) { s.Dashboards.Failed = []string{"Who delivered? (parse error)"} }, Red, "parse error"},
		{"dashboards", "a node is no target", func(s *Snapshot) { s.Dashboards.Nodes = 2 }, Green, "with figures of 2 of 3 nodes"},
		{"dashboards", "no node is a target", func(s *Snapshot) { s.Dashboards.Nodes = 0 }, Red, "reaches no node"},
		{"dashboards", "all panels are empty", func(s *Snapshot) { s.Dashboards.Quiet = make([]string, 30) }, Red, "Every panel is empty"},
		{"dashboards", "no such event", func(s *Snapshot) { s.Dashboards.Quiet = []string{"Who delivered?"} }, Green, "30 of 30"},
		{"dashboards", "no answer", func(s *Snapshot) { s.Dashboards.Why = "nothing listens" }, Grey, "nothing listens"},
		{"dashboards", "the gate instead", func(s *Snapshot) { s.Dashboards = Dashboards{} }, Green, "gate"},
		{"dashboards", "neither", func(s *Snapshot) { s.Dashboards, s.Gate = Dashboards{}, nil }, Grey, "--prometheus"},

		{"drills", "failed", step("drills", "failed"), Red, "the reason"},
		{"drills", "skipped", step("drills", "skipped"), Grey, "did not run"},
		{"drills", "of another build", all(func(n *Node) { n.Report.Value.Program = "beef" }), Grey, "refused"},

		{"metrics", "one is missing", one(func(n *Node) { n.Report.Value.Metrics.Missing = []string{"treasury_balance"} }), Red, "treasury_balance on node-b"},
		{"metrics", "no declaration", all(func(n *Node) { n.Report.Value.Metrics = api.MetricCheck{} }), Grey, ""},

		{"gate", "none", func(s *Snapshot) { s.Gate = nil }, Grey, "--gate-report"},
		{"gate", "of another build", one(func(n *Node) { n.Report.Value.Program = "beef" }), Red, "refused: it is about another build (v1) than node-b runs"},
		{"gate", "with changes", func(s *Snapshot) { s.Gate.Changes = true }, Red, "refused"},
		{"gate", "a program without a hash", one(func(n *Node) { n.Report.Value.Program = "" }), Grey, "node-b"},
		{"gate", "without public data", func(s *Snapshot) { s.Gate.Data = false }, Green, "11 of 11 steps passed, without public data"},
		{"gate", "of a release without the step production", func(s *Snapshot) {
			s.Gate.Steps = slices.DeleteFunc(s.Gate.Steps, func(step GateStep) bool { return step.Name == "production" })
		}, Green, "10 of 10 steps passed"},
		{"gate", "without production", step("production", "skipped"), Red, "production"},
		{"gate", "a skipped step", step("fuzz", "skipped"), Red, "fuzz"},
		{"gate", "a missing step", func(s *Snapshot) { s.Gate.Steps = s.Gate.Steps[1:] }, Red, "alerts"},
		{"gate", "a failed step of a later release", func(s *Snapshot) { s.Gate.Result = "failed" }, Red, "failed"},
	} {
		t.Run(c.row+"/"+c.what, func(t *testing.T) {
			s := good()
			c.change(s)
			v := verdict(t, s, c.row)
			if v.State != c.want || !strings.Contains(v.Figure+" "+v.Reason, c.text) {
				t.Errorf("%+v, want %s with %q", v, c.want, c.text)
			}
			if r := Judge(s); r.Ready && v.State != Green {
				t.Errorf("ready although row %s is %s", c.row, v.State)
			}
		})
	}
}

// A node that sends texts without an end makes no answer without an end.
func TestLongAnswers(t *testing.T) {
	s, long := good(), strings.Repeat("x\u202e\x1b\n", testrun.Size(1<<14, 1<<20))
	s.Conditions = []api.Condition{{Condition: long, Severity: api.Critical, Sentence: long}}
	s.Nodes[1].Name, s.Nodes[2].Silent = long, long
	s.Nodes[1].Report.Value.Metrics.Missing = slices.Repeat([]string{long}, 100)
	text := Judge(s).Text(terminal.None)
	if len(text) > 30_000 || strings.ContainsAny(text, "\u202e\x1b") {
		t.Errorf("%d bytes", len(text))
	}
}

// A cluster without any answer has a result too.
func TestNothingAnswers(t *testing.T) {
	s := &Snapshot{Genesis: good().Genesis, Exports: CompareExports(t.Context(), nil), Replay: Replay{Why: "No node answers."}}
	if r := Judge(s); r.Ready || r.Rows[0].ID != "conditions" || r.Red != 1 || r.Red+r.Grey != len(rows) {
		t.Errorf("%s", r.Text(terminal.None))
	}
}

func TestAdviceChangesNoRow(t *testing.T) {
	s := good()
	s.Nodes[1].Accounts.Value = []api.Account{
		{Account: "payer/city"}, {Account: "provider/sola", PayoutAddress: "x"}, {Account: "provider/sola/held"}, {Account: "provider/sunny"},
	}
	r := Judge(s)
	if !r.Ready || len(r.Advice) != 3 || !strings.HasPrefix(r.Advice[2], "1 provider has no registered account, so a stolen key can withdraw to any address: sunny.") {
		t.Errorf("%s %q", r.Summary, r.Advice)
	}
	s = good()
	for i := range s.Nodes {
		s.Nodes[i].Status.Rules, s.Nodes[i].Admins.Value.DelayEpochs = api.Rules{Active: 2, Known: 2}, 24
	}
	if r := Judge(s); len(r.Advice) > 0 {
		t.Errorf("%q", r.Advice)
	}
	for i := range s.Nodes {
		s.Nodes[i].Status.Rules = api.Rules{Active: 3, Known: 4}
	}
	if r := Judge(s); !r.Ready || len(r.Advice) != 1 || !strings.Contains(r.Advice[0], "Version 4 adds whole bank statements") {
		t.Errorf("%s %q", r.Summary, r.Advice)
	}
}

package fund

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/userfiles"
	"github.com/tallyvault/tallyvault/cmd/internal/fund/claimfile"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/cmd/internal/operator/founding"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/command"
	"github.com/tallyvault/tallyvault/transport/testdata/nodeless"
)

const (
	day       = 24 * time.Hour
	kWh       = 1_000 // register units of an energy meter
	unlimited = math.MaxInt
)

// A world is a fund on one state machine, with its journal and its index. The real reads of the API describe it.
// The payer grant pays sola 0.10 for a kWh, 0.20 from 16 February 2028 on, and 50.00 for a house.
type world struct {
	*nodeless.Memory
	t       *testing.T
	genesis *genesis.Signed
	now     time.Time
	ticks   uint64
	nonces  map[string]uint64
	version uint64 // of the agreement
}

func keyOf(name string) ed25519.PrivateKey {
	seed := sha256.Sum256([]byte(name))
	return ed25519.NewKeyFromSeed(seed[:])
}

func publicOf(name string) [32]byte { return [32]byte(keyOf(name).Public().(ed25519.PublicKey)) }

func date(text string) time.Time { return must(time.Parse(time.DateOnly, text)) }

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func nameOf(month string) claim.Name { return must(claim.ParseName("grant/sola/" + month)) }

// newWorld begins on 1 December 2027, with the meters e-1 to e-3 of 2 kW and the houses h-0 to h-13.
// A capacity counts for at most 40 days. All oracles must sign.
func newWorld(t *testing.T, oracles ...string) *world {
	w := &world{t: t, now: date("2027-12-01"), nonces: map[string]uint64{}}
	w.genesis = must(genesis.Assemble(rand.Reader, foundFund(w.now, oracles)))
	w.Memory = must(nodeless.Open(w.genesis, testrun.FastDir(t)))
	t.Cleanup(func() { _ = w.Close() })
	w.pass(time.Second)
	for n := w.View().Rules() + 1; n <= fsm.NewestRules().Number; n++ {
		rules, _ := fsm.RulesNumbered(n)
		w.asAdmin(&fsm.RaiseRules{Rules: n, Release: rules.Release})
		w.pass(time.Second)
	}
	var meters []fsm.MeterChange
	add := func(id, market string, decimals uint8, capacity uint64, highest *uint64) {
		meters = append(meters, fsm.MeterChange{
			Meter: id, Market: &market, Provider: new("sola"), Payer: new("grant"), Decimals: &decimals, Capacity: &capacity, Highest: highest,
			CountsFrom: new(date("2027-12-01").UnixMilli()), Start: new(uint64(0)), IntervalMs: new(time.Hour.Milliseconds()),
		})
	}
	for i := range 14 {
		add(fmt.Sprint("h-", i), "connections", 0, 1, new(uint64(1)))
	}
	for i := range 3 {
		add(fmt.Sprint("e-", i+1), "mwh", 6, 2*kWh, nil)
	}
	slices.SortFunc(meters, func(a, b fsm.MeterChange) int { return strings.Compare(a.Meter, b.Meter) })
	w.agree(nil)
	w.asAdmin(&fsm.SetMeters{Meters: meters})
	w.asAdmin(&fsm.SetAccount{Principal: "sola", Address: "Sola Ltd, account 1"})
	w.asAdmin(&fsm.Deposit{Account: "payer/grant", Asset: w.genesis.Markets[0].Asset, Amount: fsm.Amount{Lo: 10_000_000}, Reference: "tranche 1"})
	return w
}

func foundFund(now time.Time, oracles []string) genesis.Genesis {
	g := must(genesis.Preset(genesis.ProfileTrial))
	g.Name, g.CreatedAt, g.AdminThreshold = "fund", now.UnixMilli(), 1
	energy := founding.FundEnergy(&g)
	energy.MaxGapMs, energy.MaxReadingAgeMs = (40 * day).Milliseconds(), (90 * day).Milliseconds()
	energy.DisputeWindowBlocks, energy.QuorumThresholdPpm = 60, 1_000_000
	g.Markets = founding.FundMarkets(energy)
	for i, node := range []string{"n1", "n2", "n3"} {
		g.Nodes = append(g.Nodes, genesis.Node{
			Name: node, NodeKey: publicOf(node), CosignerKey: publicOf(node + " cosigner"), SealingKey: publicOf(node + " sealing"),
			RecoveryKey: publicOf(node + " recovery"), PeerAddress: fmt.Sprint("127.0.0.1:", 7000+i), APIAddress: fmt.Sprint("https://127.0.0.1:", 8000+i),
		})
	}
	add := func(name, role string) {
		proof := genesis.Possession{Principal: name, Role: role, Key: publicOf(name)}.Prove(keyOf(name))
		g.Principals = append(g.Principals, genesis.Principal{Principal: name, Role: role, PublicKey: publicOf(name), Proof: proof})
	}
	add("ann", genesis.RoleAdmin)
	add("grant", genesis.RolePayer)
	add("sola", genesis.RoleProvider)
	for _, name := range oracles {
		add(name, genesis.RoleOracle)
		for _, m := range g.Markets {
			g.OracleWeights = append(g.OracleWeights, genesis.OracleWeight{Market: m.Market, Oracle: name, Weight: 1})
		}
	}
	return g
}

// agree sets the agreement with a ceiling, or without one.
func (w *world) agree(ceiling *fsm.Amount) {
	w.version++
	from, change := date("2027-12-01").UnixMilli(), date("2028-02-16").UnixMilli()
	w.asAdmin(&fsm.SetAgreement{Payer: "grant", Provider: "sola", Version: w.version, Ceiling: ceiling, Lines: []fsm.AgreementLine{
		{Market: "connections", From: from, UnitPrice: new(uint64(5_000))},
		{Market: "mwh", From: from, Until: change, UnitPrice: new(uint64(10_000))},
		{Market: "mwh", From: change, UnitPrice: new(uint64(20_000))},
	}})
}

func (w *world) apply(e *fsm.Entry) *fsm.Result {
	e.At = w.now.UnixMilli()
	return must(w.Apply(e))
}

// pass moves the clock in one tick, which counts as at most 15 heights.
func (w *world) pass(d time.Duration) {
	w.now, w.ticks = w.now.Add(d), w.ticks+1
	e, rules := &fsm.Entry{}, fsm.NewestRules().Number
	message := fsm.ClockStatementMessage(w.genesis.Cluster, genesis.FirstEra, w.ticks, w.now.UnixMilli(), rules)
	for seat, node := range w.genesis.Nodes {
		sig := [64]byte(ed25519.Sign(keyOf(node.Name), message))
		e.ClockStatements = append(e.ClockStatements, fsm.ClockStatement{Node: uint8(seat), At: w.now.UnixMilli(), Rules: rules, Sig: sig})
	}
	w.apply(e)
}

// passUntil moves the clock to two days after the end of a month.
func (w *world) passUntil(n claim.Name) {
	w.pass(time.UnixMilli(n.Month.End()).Add(2 * day).Sub(w.now))
}

// release lets the dispute windows end.
func (w *world) release() {
	for range 6 {
		w.pass(time.Minute)
	}
}

// send signs a payload, and fails the test unless the rules accept all of it.
func (w *world) send(who string, payload any) {
	w.t.Helper()
	headers, body := command.HeadersFor(w.genesis, w.now), reflect.ValueOf(payload).Elem()
	if h := body.FieldByName("ThresholdHeader"); h.IsValid() {
		h.Set(reflect.ValueOf(must(headers.Threshold())))
	} else {
		w.nonces[who]++
		id := envelope.KeyIDOf(keyOf(who).Public().(ed25519.PublicKey))
		body.FieldByName("Header").Set(reflect.ValueOf(headers.Single("14", w.nonces[who], &id)))
	}
	names := fsm.CommandNames()
	name := names[slices.IndexFunc(names, func(name string) bool {
		p, _, _ := fsm.NewPayload(name)
		return reflect.TypeOf(p) == reflect.TypeOf(payload)
	})]
	signed := must(command.SignWith(command.Unsigned(name, payload), keyOf(who)))
	o := w.apply(&fsm.Entry{Commands: []*fsm.Command{must(command.Parse(signed))}}).Outcomes[0]
	if o.Refusal != nil || name == "submit_readings" && len(o.RefusedReadings()) > 0 {
		w.t.Fatalf("%s of %s: %+v", name, who, o)
	}
}

func (w *world) asAdmin(payload any) { w.t.Helper(); w.send("ann", payload) }

// carryOut sends the commands of a plan that has no problem.
func carryOut[P any](w *world, who string, p Plan[P]) {
	w.t.Helper()
	if len(p.Problems) > 0 {
		w.t.Fatalf("on %s: %q", w.now.Format(time.DateOnly), p.Problems)
	}
	for _, payload := range p.Payloads {
		w.send(who, payload)
	}
}

// page returns the parameters of a request for a whole list.
func page(format string, args ...any) string {
	return `{"limit":1000` + fmt.Sprintf(format, args...) + "}"
}

func (w *world) claim(n claim.Name) api.Claim {
	return must(nodeless.Read(w, nodeless.Claims, page(`,"month":%q`, n.Month))).Claims[0]
}

func (w *world) answers() Answers {
	a := Answers{
		Now: w.now.UnixMilli(), Money: w.View().Money().Phrase(), Meters: map[string]api.Meter{}, Rows: map[claim.Name][]api.ClaimRow{},
		Agreement: must(nodeless.Read(w, nodeless.Agreements, page(""))).Agreements[0],
		Markets:   must(nodeless.Read(w, nodeless.Markets, page(""))).Markets,
	}
	for _, m := range must(nodeless.Read(w, nodeless.Meters, page(""))).Meters {
		a.Meters[m.Meter] = m
	}
	for _, c := range must(nodeless.Read(w, nodeless.Claims, page(""))).Claims {
		a.Rows[nameOf(c.Month)] = must(nodeless.Read(w, nodeless.ClaimRows, page(`,"payer":"grant","provider":"sola","month":%q`, c.Month))).Rows
	}
	for _, m := range a.Markets {
		w.View().Oracle().LiveReadings(m.Market, 0, func(r oracle.Reading) bool {
			a.Open = append(a.Open, nodeless.Reading(nodeless.State(w), r))
			return true
		})
		a.Settlements = append(a.Settlements, must(nodeless.Read(w, nodeless.Settlements, page(`,"market":%q`, m.Market))).Settlements...)
		for _, ended := range []bool{false, true} {
			a.Disputes = append(a.Disputes, must(nodeless.Read(w, nodeless.Disputes, page(`,"market":%q,"ended":%v`, m.Market, ended))).Disputes...)
		}
	}
	return a
}

// tryRead reads a company's file.
func (w *world) tryRead(n claim.Name, text string) (claimfile.File, error) {
	path := filepath.Join(w.t.TempDir(), "in.csv")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		w.t.Fatal(err)
	}
	source := meterdata.File{Store: userfiles.Disk{}, Name: path}
	defer source.Close()
	return claimfile.Read(&source, RequestOf(w.answers(), n.Month))
}

func (w *world) read(n claim.Name, text string) claimfile.File { return must(w.tryRead(n, text)) }

// submit plans a CSV file, whose lines are given. An error of its reader is the only problem.
func (w *world) submit(n claim.Name, lines ...string) (plan Plan[*fsm.SubmitReadings]) {
	file, err := w.tryRead(n, strings.Join(lines, "\n")+"\n")
	if err != nil {
		plan.Problem(0, "%v", err)
		return plan
	}
	return Submit(w.answers(), file, n.Month, 5)
}

// filled writes the sheet of a claim, makes changes such as "e-1 Eligible=5 Reason=sample", and reads it again.
// A meter alone deletes its line.
func (w *world) filled(n claim.Name, columns []table.Column, changes ...string) Sheet {
	return w.changed(SheetOf(w.answers(), []claim.Name{n}, nil, w.View().Money().Phrase()), columns, changes...)
}

func (w *world) changed(s table.Sheet, columns []table.Column, changes ...string) Sheet {
	for _, change := range changes {
		fields := strings.Fields(change)
		i := slices.IndexFunc(s.Rows, func(cells []string) bool { return cells[1] == fields[0] })
		for _, field := range fields[1:] {
			title, value, _ := strings.Cut(field, "=")
			s.Rows[i][slices.Index(s.Rows[0], title)] = value
		}
		if len(fields) == 1 {
			s.Rows = slices.Delete(s.Rows, i, i+1)
		}
	}
	var file bytes.Buffer
	if err := s.Write(&file, "sheet.csv"); err != nil {
		w.t.Fatal(err)
	}
	return must(ReadSheet("sheet.csv", file.Bytes(), columns, table.ListOptions{}))
}

func (w *world) sign(n claim.Name, changes ...string) Plan[*fsm.Attest] {
	return Sign(w.answers(), w.filled(n, VerdictColumns, changes...), Sampled{}, "vera", unlimited)
}

func (w *world) contest(n claim.Name, changes ...string) Plan[*fsm.Dispute] {
	return Contest(w.answers(), w.filled(n, ContestColumns, changes...), "photos", unlimited)
}

func (w *world) decide(n claim.Name, changes ...string) Plan[*fsm.Resolve] {
	return Decide(w.answers(), w.filled(n, DecisionColumns, changes...), "second visit", unlimited)
}

//go:build system

package scripts

import (
	"cmp"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/cookiejar"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/settings"
	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/internal/slowlink"
)

// claimRows is the size of the claim in a far fund's month.
const claimRows = 1000

// mobileLink is the link of a company in the field.
var mobileLink = slowlink.Shape{RoundTrip: 600 * time.Millisecond, BitsPerSecond: 1e6}

// A farFund is a fund whose people reach it through a slow link.
type farFund struct {
	*fund
	// measure runs a verb. Everything else uses the client's link without delay.
	measure func(verb string, run func() error)
}

// A cost is what one verb has needed.
type cost struct {
	took   time.Duration
	link   slowlink.Counts
	byNode []nodeTraffic
}

// A farSetup describes a far fund. Empty programs are the one under test.
type farSetup struct {
	betweenNodes slowlink.Shape
	founders     string            // the program that creates the nodes and the genesis
	nodes        map[string]string // programs by node

	people        string // further flags for the fund's node
	disputeWindow string // a second if empty
}

// newFarFund founds a fund, and creates the node "spare" for a replacement.
func newFarFund(t testing.TB, setup farSetup) *farFund {
	f := &fund{TB: t, dir: t.TempDir(), program: setup.founders}
	f.env = []string{settings.DirVariable + "=" + f.path("settings")}
	f.useLinks(setup.betweenNodes)
	f.links.programs = setup.nodes
	f.links.initNode("spare", "")
	f.found(setup.people, "--dispute-window "+cmp.Or(setup.disputeWindow, "1s"))
	f.run("key new --principal sola --role provider --out sola.key")
	f.writeSheets()
	return &farFund{fund: f}
}

func farMeter(row int) string { return fmt.Sprintf("sola-%06d", row) }

// writeSheets writes one company's agreement, meters and claim. The amounts differ, so that they compress like real ones.
func (f *fund) writeSheets() {
	from, random := monthAgo(1)+"-01", rand.New(rand.NewPCG(1, 1))
	meters, results := []string{meterTitles}, []string{"Meter|kWh"}
	for i := range claimRows {
		id := farMeter(i)
		meters = append(meters, energyMeter(id, "sola", from))
		results = append(results, fmt.Sprintf("%s|%d.%d", id, 10+random.IntN(60), random.IntN(10)))
	}
	f.write("agreements.csv", agreementTitles, "grant|sola|mwh|"+from+"||125.00|none|sola.json|Sola Ltd, account 1")
	f.write("meters.csv", meters...)
	f.write("in.csv", results...)
}

// costOf runs a verb through a link.
func (f *farFund) costOf(shape slowlink.Shape, run func() error) (cost, error) {
	before := f.links.traffic()
	f.links.client.TakeCounts()
	f.links.client.Set(shape)
	began := time.Now()
	err := run()
	c := cost{took: time.Since(began)}
	f.links.client.Set(slowlink.Shape{})
	for name, now := range f.links.traffic() {
		c.byNode = append(c.byNode, now.since(before[name]))
	}
	c.link = f.links.client.TakeCounts()
	return c, err
}

// verb measures a command that must succeed with these patterns, and returns its output.
func (f *farFund) verb(name, line string, patterns ...string) (out string) {
	f.measure(name, func() error {
		var status int
		out, status = f.shell().Try(line)
		return rig.Mismatch(out, status, 0, patterns...)
	})
	return out
}

var approveLine = regexp.MustCompile(`approve\s+([0-9a-f]{8,})`)

// postAndApprove lets one admin post a command, and another approve it with further flags.
func (f *farFund) postAndApprove(name, line, flags string) {
	posted := f.verb(name+" post", line+" --key ann.key --yes", approveLine.String())
	ids := approveLine.FindAllStringSubmatch(posted, -1) // that of a batch comes last
	f.verb(name+" approve", "command approve "+ids[len(ids)-1][1]+" --key ben.key --yes "+flags)
}

// month runs the verbs of one month, from the agreement to the backup.
func (f *farFund) month() {
	month := monthAgo(1)
	claim := "grant/sola/" + month
	f.verb("agreement set", "agreement set agreements.csv --meters meters.csv"+desk)
	f.postAndApprove("deposit", "deposit --account payer/grant --amount 100000.00 --reference tranche-1 --post", "")
	f.verb("claim submit", "claim submit in.csv --key sola.key --yes --month "+month)
	f.verb("claim sheet", "claim sheet --out check.csv --key vera.key "+claim)
	f.fill("check.csv", "checked.csv", "sola-000007 Eligible=0 Reason=not_found")
	f.verb("claim sign", "claim sign checked.csv --key vera.key --yes")
	f.await("The admins can pay", "claim show --key ann.key "+claim)
	f.verb("claim show", "claim show --key sola.key "+claim)
	f.verb("claim pay", "claim pay --out transfers.csv "+claim+desk)
	f.writeBankStatement("transfers.csv")
	f.verb("record-payout", "treasury record-payout --statement bank.csv"+desk)
	f.links.awaitFinal() // or the proof would poll
	f.verb("claim proof", "claim proof --out proof --key ann.key "+claim)
	f.expect(0, "receipt verify proof.html", ": verified", "Struck out: not found")
	f.verb("statement", "statement --format csv --out statement.csv --key sola.key")
	f.submitReading()
	f.verb("backup save", "backup save backup --key ann.key")
	f.measure("status", f.showStatus)
	f.measure("first page", f.openFirstPage)
}

// submitReading measures a reading of a new meter. A claimed meter has one at the end of last month, and
// so refuses another in the first half hour of this month.
func (f *farFund) submitReading() {
	meter := farMeter(claimRows)
	f.write("new-meter.csv", meterTitles, energyMeter(meter, "sola", monthAgo(1)+"-01"))
	f.run("meter set --file new-meter.csv" + desk)
	f.verb("reading", "mwh submit-reading --register 100 --key sola.key --meter "+meter)
}

// replaceNode stops the verifier's node, and puts the spare one in its place, behind links of its own shape.
// It returns the traffic of these links, and the time in which they carried it.
func (f *farFund) replaceNode(shape slowlink.Shape) (bytes int64, took time.Duration) {
	spare := f.links.number("spare")
	for other := range f.links.nodes {
		f.links.peers.Between(spare, other).Set(shape)
	}
	f.run("node replace spare/node.json --old verifier --dir fund --out replace.json")
	f.postAndApprove("replacement", "command post replace.json", "--out signed.json")
	rig.Stop(f, f.links.nodes[f.links.number("verifier")].process)
	began := time.Now()
	f.links.serve("spare", "--join signed.json")
	f.await(`(?m)^verifier +replaced`, "status --key ann.key")
	for other := range f.links.nodes {
		counts := f.links.peers.Between(spare, other).TakeCounts()
		bytes += counts.Up + counts.Down
	}
	took = time.Since(began)

	// The new node has the whole past, and the committee needs its cosignature.
	f.awaitVoteOfSpare()
	rig.Stop(f, f.links.nodes[f.links.number("agency")].process)
	f.run("deposit --account payer/grant --amount 1.00 --reference tranche-2 --wait-final --timeout 3m" + desk)
	f.await(`"stage": "paid"`, "claim show --json --key ann.key --api https://"+f.links.nodes[spare].published+" grant/sola/"+monthAgo(1))
	return bytes, took
}

// awaitVoteOfSpare waits until Raft has moved the verifier's vote to the spare node, a few round trips after
// the status shows the replacement. Until then, the committee cannot do without a second old node.
func (f *farFund) awaitVoteOfSpare() {
	rig.Await(f, "both changes of Raft's configuration", func() error {
		var logs strings.Builder
		for _, n := range f.links.running() {
			logs.WriteString(n.process.Output())
		}
		return rig.Lacks(logs.String(), `command=AddVoter \S*server-id=spare`, `command=RemoveServer \S*server-id=verifier`)
	})
	f.run("deposit --account payer/grant --amount 2.00 --reference behind-the-changes" + desk) // so they are committed too
}

// showStatus accepts any exit status, because conditions change it.
func (f *farFund) showStatus() error {
	out, _ := f.shell().Try("status --key ann.key")
	return rig.Lacks(out, `(?m)^fund +(leader|follower)`, `(?m)^agency +(leader|follower)`)
}

// openFirstPage starts the web UI, and loads its first page as a browser does.
func (f *farFund) openFirstPage() error {
	desk := f.shell().Start("open --no-browser --act --key ben.key --listen 127.0.0.1:0")
	defer desk.Kill()
	link, err := desk.Printed(`http://127\S+\s`)
	if err != nil {
		return err
	}
	jar, err := cookiejar.New(nil)
	if err != nil {
		return err
	}
	response, err := (&http.Client{Jar: jar, Timeout: rig.Patience}).Get(link[:len(link)-1])
	if err != nil {
		return err
	}
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	return rig.Mismatch(string(page), response.StatusCode, http.StatusOK, "minigrids", "sola")
}

// requests returns the requests at all nodes, by route.
func (c cost) requests() (byRoute map[string]int, sum int) {
	byRoute = map[string]int{}
	for _, n := range c.byNode {
		for route, count := range n.requests {
			byRoute[route] += count
			sum += count
		}
	}
	return byRoute, sum
}

// BenchmarkFarClient measures each verb of a month through a mobile link. Run it with -benchtime 1x; -v adds the routes.
// Verbs that the pattern of -bench leaves out, or that fail, run without delay.
func BenchmarkFarClient(b *testing.B) {
	newTimedFund(b, farSetup{}).month()
}

// BenchmarkFarClientInAContest is [BenchmarkFarClient] for the other verbs of a claim.
func BenchmarkFarClientInAContest(b *testing.B) {
	newTimedFund(b, contestSetup).contestedMonth()
}

// newTimedFund returns a fund that reports each verb as a benchmark.
func newTimedFund(b *testing.B, setup farSetup) *farFund {
	b.Setenv("GOGC", "") // as for users
	f := newFarFund(b, setup)
	f.measure = func(verb string, run func() error) {
		done := false
		b.Run(verb, func(b *testing.B) {
			if b.N > 1 {
				b.Fatal("a verb can run only once: add -benchtime 1x")
			}
			c, err := f.costOf(mobileLink, run)
			routes, requests := c.requests()
			if err != nil {
				b.Fatalf("failed after %v and %d bytes: %v", c.took, c.link.Up+c.link.Down, err)
			}
			done = true
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(c.took.Seconds(), "s")
			b.ReportMetric(float64(c.link.Connections), "connections")
			b.ReportMetric(float64(requests), "requests")
			b.ReportMetric(float64(c.link.Up)/1e3, "kB-up")
			b.ReportMetric(float64(c.link.Down)/1e3, "kB-down")
			if testing.Verbose() {
				b.Log(routes)
			}
		})
		if !done {
			f.must(run())
		}
	}
	return f
}

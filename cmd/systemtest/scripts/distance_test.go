//go:build system

package scripts

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/internal/slowlink"
	"github.com/tallyvault/tallyvault/internal/testrun"
)

var releasedProgram = flag.String("released-program", "", "absolute path of the last release, for TestMonthWithARelease")

// A bound is the most that a verb may exchange with all nodes together.
type bound struct {
	requests int
	kB       int64 // in both directions, with TLS
}

// bounds are about a quarter above the counts on a quiet machine, which go test -v shows.
var bounds = map[string]bound{
	"agreement set":       {75, 115},
	"deposit post":        {13, 26},
	"deposit approve":     {13, 30},
	"claim submit":        {12, 38},
	"claim sheet":         {4, 26},
	"claim sign":          {21, 220},
	"claim show":          {4, 12},
	"claim pay":           {36, 38},
	"record-payout":       {24, 28},
	"claim proof":         {14, 240},
	"statement":           {14, 45},
	"reading":             {9, 22},
	"backup save":         {27, 270},
	"status":              {15, 26},
	"first page":          {24, 30},
	"replacement post":    {13, 30},
	"replacement approve": {15, 32},
	"sample request":      {8, 100},
	"sample answer":       {8, 100},
	"claim approve":       {21, 225},
	"claim contest":       {15, 58},
	"decide post":         {24, 78},
	"decide approve":      {20, 56},
	"correct post":        {30, 345},
	"correct approve":     {25, 102},
	"claim list":          {4, 14},
}

// The bound of a new node's links has a part for its snapshot and journal, and one for the time that it runs.
const (
	newNodeKB          = 400
	newNodeKBPerSecond = 10
)

// A fund's month and the replacement of a node work through slow links, and each verb stays within its bound.
func TestMonthThroughSlowLinks(t *testing.T) {
	t.Parallel()
	betweenNodes := slowlink.Shape{RoundTrip: testrun.Size[time.Duration](10, 250) * time.Millisecond, BitsPerSecond: 10e6}
	toNewNode := slowlink.Shape{RoundTrip: testrun.Size[time.Duration](100, 300) * time.Millisecond, BitsPerSecond: testrun.Size[int64](10e6, 1e6)}

	f := newBoundedFund(t, farSetup{betweenNodes: betweenNodes})
	f.month()
	bytes, took := f.replaceNode(toNewNode)
	t.Logf("the new node: %d kB in %.0f s", bytes/1000, took.Seconds())
	if most := newNodeKB + int64(newNodeKBPerSecond*took.Seconds()); bytes/1000 > most {
		t.Errorf("the new node has exchanged %d kB, want at most %d", bytes/1000, most)
	}
	f.followAdviceOfProof()
}

// followAdviceOfProof checks a proof that needs the new node's cosignature, with the commands that its verb and its page name.
func (f *farFund) followAdviceOfProof() {
	out := f.expect(0, "claim proof --out later --key ann.key grant/sola/"+monthAgo(1), "receipt verify later.json")
	for _, advised := range regexp.MustCompile(`: tallyvault (.*)`).FindAllStringSubmatch(out, -1) {
		f.expect(0, advised[1])
	}
	page, err := os.ReadFile(filepath.Join(f.dir, "later.html"))
	advised := regexp.MustCompile(`<code>tallyvault receipt verify FILE (.*?)</code>.*? add <code>(.*?)</code>`).FindSubmatch(page)
	if advised == nil {
		f.Fatalf("the page names no command with the chain: %v", err)
	}
	f.expect(0, "receipt verify later.html "+string(advised[1])+" "+string(advised[2]), "all decisions up to .*, sealed by fund and spare")
	f.expect(0, "receipt verify proof.html --policy-chain chain.json", "all decisions up to")
}

// A sample, a second oracle, a contest and a correction need no request for each row.
func TestContestThroughSlowLinks(t *testing.T) {
	t.Parallel()
	newBoundedFund(t, contestSetup).contestedMonth()
}

// newBoundedFund returns a fund that compares each verb with its bound.
func newBoundedFund(t *testing.T, setup farSetup) *farFund {
	toClients := testrun.Size(slowlink.Shape{RoundTrip: 20 * time.Millisecond, BitsPerSecond: 20e6}, mobileLink)
	f := newFarFund(t, setup)
	f.measure = func(verb string, run func() error) {
		c, err := f.costOf(toClients, run)
		if err != nil {
			t.Fatalf("%s: %v", verb, err)
		}
		checkBound(t, verb, c)
	}
	return f
}

// checkBound compares a verb's traffic with its bound. Only the full run counts all of it, because on a busy machine
// a client repeats late requests at another node.
func checkBound(t *testing.T, verb string, c cost) {
	t.Helper()
	routes, requests := c.requests()
	all, unrepeated := bound{requests, (c.link.Up + c.link.Down) / 1000}, withoutRepetitions(c)
	t.Logf("%s: %+v, at single nodes %+v, in %.1f s: %v", verb, all, unrepeated, c.took.Seconds(), routes)
	got, most := testrun.Size(unrepeated, all), bounds[verb]
	if got.requests == 0 || got.kB == 0 {
		t.Errorf("%s: nothing was counted", verb)
	}
	if got.requests > most.requests || got.kB > most.kB {
		t.Errorf("%s needs %+v, want at most %+v", verb, got, most)
	}
}

// withoutRepetitions counts each route, and the bytes, only at the node that had most of them. A request that goes to
// a second node adds nothing at the first, so the result never exceeds the traffic of a run without repetitions.
func withoutRepetitions(c cost) (counted bound) {
	byRoute := map[string]int{}
	for _, n := range c.byNode {
		counted.kB = max(counted.kB, n.bytes/1000)
		for route, count := range n.requests {
			byRoute[route] = max(byRoute[route], count)
		}
	}
	for _, count := range byRoute {
		counted.requests += count
	}
	return counted
}

// Clients and nodes of the last release work with today's, in a month and in a replacement. "make compat-month" runs it.
func TestMonthWithARelease(t *testing.T) {
	if *releasedProgram == "" {
		t.Skip("only with -released-program")
	}
	t.Parallel()
	old := *releasedProgram
	for name, c := range map[string]struct {
		people string
		nodes  map[string]string
	}{
		"released nodes":   {"", map[string]string{"fund": old, "agency": old, "verifier": old}},
		"released clients": {old, map[string]string{"spare": old}},
		"mixed nodes":      {"", map[string]string{"fund": old}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			short := slowlink.Shape{RoundTrip: 10 * time.Millisecond}
			f := newFarFund(t, farSetup{betweenNodes: short, founders: old, nodes: c.nodes})
			f.program = c.people
			f.measure = func(verb string, run func() error) {
				if err := run(); err != nil {
					t.Fatalf("%s: %v", verb, err)
				}
			}
			f.month()
			f.replaceNode(short)
		})
	}
}

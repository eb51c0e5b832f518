package twin

import (
	"crypto/x509"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cluster/audit"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
	"github.com/tallyvault/tallyvault/transport/testdata/nodeless"
)

// A history is one seeded run: the cluster, the people with their unfinished work, and the model.
type history struct {
	model
	t      *testing.T
	random *rand.Rand
	log    []string
	seen   map[string]int // events, by kind

	node     *nodeless.Memory
	client   *client.Client
	books    *audit.Books
	receipts []any
	seals    []pastSeal
	answers  *answers
	changed  bool // since the answers
	now      time.Time
	ticks    uint64
	nonce    uint64

	replacedAt uint64 // the tick after which the verifier has come
	tardy      bool   // the company sends every second month only after the next one
	tariff     tariff
	delayed    bool     // the admins have a delay
	oracles    []string // the verifier, and maybe the fund's officer
	ceilings   map[string]int64
	files      map[claim.Name][]line

	waiting    []func()            // commands with one signature that are planned, and not sent yet
	posted     []envelope.Envelope // those that wait for the second admin
	paying     *fsm.Command        // the newest payout
	onAccepted func(*fsm.Outcome)
	before     *answers  // those before that command
	awayUntil  time.Time // of the verifier
	recovering bool      // the admins record what the bank has done
	finishing  bool      // nobody delays anything, or makes a mistake
}

// An event is something that a person does, with its share of all steps.
type event struct {
	weight int
	play   func(*history)
}

var events = []event{
	{110, (*history).submitClaim},
	{90, (*history).signClaim},
	{50, (*history).approveClaim},
	{20, (*history).sendWaiting},
	{130, (*history).approvePosted},
	{50, (*history).contest},
	{50, (*history).dispute},
	{25, (*history).decideBySheet},
	{30, (*history).resolve},
	{5, (*history).agree},
	{40, (*history).pay},
	{8, (*history).payByHand},
	{40, (*history).answerTransfer},
	{15, (*history).mendFailedTransfer},
	{8, (*history).returnTransfer},
	{15, (*history).correct},
	{5, (*history).correctByHand},
	{10, (*history).dropCorrection},
	{5, (*history).withdraw},
	{6, (*history).debit},
	{6, (*history).replaceAccount},
	{8, (*history).repay},
	{5, (*history).fundPayer},
	{7, (*history).raiseCeiling},
	{2, (*history).rebase},
	{1, (*history).replaceVerifier},
	{8, (*history).activateRules},
	{2, (*history).restart},
	{6, (*history).prove},
	{1, (*history).recover},
}

// stepsPerTick is the mean number of events in three days.
const stepsPerTick = 4

func (h *history) play() {
	total := 0
	for _, e := range events {
		total += e.weight
	}
	for h.month() < firstMonth+months {
		for range h.random.IntN(2*stepsPerTick + 1) {
			h.drawEvent(h.random.IntN(total)).play(h)
			h.checkInvariants()
		}
		h.endDay()
		h.tick(tickTime)
		h.checkInvariants()
	}
	h.finish()
}

// endDay sends the planned commands with one signature, which would expire. Posted ones may get in between.
func (h *history) endDay() {
	for len(h.waiting) > 0 {
		if h.oneIn(2) {
			h.approvePosted()
			h.checkInvariants()
		}
		h.sendWaiting()
		h.checkInvariants()
	}
}

func (h *history) drawEvent(lot int) event {
	for _, e := range events {
		if lot -= e.weight; lot < 0 {
			return e
		}
	}
	panic("the lot is above the sum of all weights")
}

// month returns the month that has not ended yet.
func (h *history) month() claim.Month { return claim.MonthOf(h.now.UnixMilli()) }

// oneIn reports true with a probability of 1/n, and never while the history is finishing.
func (h *history) oneIn(n int) bool { return !h.finishing && h.random.IntN(n) == 0 }

// pick returns a random item, if there is one.
func pick[T any](h *history, list []T) (item T, found bool) {
	if len(list) == 0 {
		return item, false
	}
	return list[h.random.IntN(len(list))], true
}

// take removes a random item from a list.
func take[T any](h *history, list *[]T) (item T, found bool) {
	if len(*list) == 0 {
		return item, false
	}
	at := h.random.IntN(len(*list))
	item = (*list)[at]
	*list = slices.Delete(*list, at, at+1)
	return item, true
}

// soonOrLater runs the sending of a planned command now, or at a later step.
func (h *history) soonOrLater(send func()) {
	if h.oneIn(2) {
		h.waiting = append(h.waiting, send)
	} else {
		send()
	}
}

func (h *history) sendWaiting() {
	if send, found := take(h, &h.waiting); found {
		send()
	}
}

func (h *history) approvePosted() {
	h.posted = slices.DeleteFunc(h.posted, func(e envelope.Envelope) bool {
		return must(command.Parse(e)).ThresholdHeader().ExpiresAt < h.now.UnixMilli()
	})
	if e, found := take(h, &h.posted); found {
		h.approve(e)
	}
}

func (h *history) count(event string) { h.seen[event]++ }

// seenOnce notes a state that lasts for many steps.
func (h *history) seenOnce(state string) { h.seen[state] = max(h.seen[state], 1) }

func (h *history) say(format string, args ...any) {
	h.log = append(h.log, h.now.Format(time.DateOnly)+" "+fmt.Sprintf(format, args...))
}

// fail ends the history, and prints its last steps. -v prints all.
func (h *history) fail(format string, args ...any) {
	h.t.Helper()
	const shownSteps = 25
	steps := h.log
	if !testing.Verbose() {
		steps = steps[max(0, len(steps)-shownSteps):]
	}
	h.t.Fatalf("%s\n%s", fmt.Sprintf(format, args...), strings.Join(steps, "\n"))
}

func jsonOf(value any) []byte { return must(json.Marshal(value)) }

func (h *history) check(err error) {
	h.t.Helper()
	if err != nil {
		h.fail("%v", err)
	}
}

// A stage is the server on which histories are played, one after the other.
type stage struct {
	server    *nodeless.Server
	url       string
	authority *x509.CertPool
}

func newStage(t *testing.T) stage {
	server := nodeless.NewServer()
	server.Unknown = func(r *http.Request) { t.Errorf("a review requests %s, which package nodeless lacks", r.URL) }
	listening := httptest.NewTLSServer(server)
	t.Cleanup(listening.Close)
	authority := x509.NewCertPool()
	authority.AddCert(listening.Certificate())
	return stage{server, listening.URL, authority}
}

// begin founds the fund of a seed. The caller must end the history.
func (s stage) begin(t *testing.T, seed uint64) *history {
	h := &history{
		model: newModel(), t: t, random: rand.New(rand.NewPCG(seed, 0)), seen: map[string]int{}, now: founded, answers: &answers{},
		tardy: seed%8 == 7, oracles: []string{"vera"}, ceilings: map[string]int64{}, files: map[claim.Name][]line{},
	}
	if !h.oneIn(3) {
		h.oracles = append(h.oracles, "officer")
	}
	g := found(h.now, h.oracles, uint32(100*h.random.IntN(2)))
	h.node, h.books = must(nodeless.Open(g, testrun.FastDir(t))), audit.NewJournalBooks(g)
	s.server.Node, h.node.Checkpoint = h.node, h.checkpoint
	h.client = must(client.Dial(client.Config{
		URLs: []string{s.url}, CA: s.authority, Key: keyOf("ann"), Cluster: g.ClusterID(), NoRetry: true, Patience: time.Hour, Timeout: time.Hour,
		Clock: func() time.Time { return h.now },
	}))
	return h
}

// end closes the client and the node. With t.Cleanup, each history would stay in memory until the last one is over.
func (h *history) end() {
	h.client.Close()
	h.check(h.node.Close())
}

// situations must all occur, or the histories would prove less than they seem to.
var situations = []string{
	"decided row", "quorum_failed reading", "rejected reading", "superseded reading", "replaced verifier", "repaired house",
	"upheld contest", "upheld false_reading", "upheld not_owed", "fine", "cut", "forfeited units", "late money",
	"payment", "recalled transfer", "returned transfer", "set-off", "correction", "dropped correction", "restart", "recovery",
	"stopped attest", "stopped resolve", "stopped payout", "stopped correct",
	"altered proof with further receipts", "missing notice that is named", "missing agreement that is named",
}

var (
	fixedSeeds = flag.Int("histories", testrun.Size(0, 8), "number of seeds from 0 on, beside the chosen ones; the full run adds a quarter of new ones")
	onlySeeds  = flag.String("seeds", "", "play only the seeds FIRST-LAST")
	omissions  = flag.Bool("omissions", false, "play histories without each check")
)

// In the history of halfVerifiedSeed, the company replaces a row's part after a change of price while a verdict is on its way.
const halfVerifiedSeed = 4403319046730489860

// chosenSeeds have all situations between them.
var chosenSeeds = []uint64{2, 4, 6, halfVerifiedSeed}

func TestHistories(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(800))
	seeds := append(testrun.Histories(t, *fixedSeeds), chosenSeeds...)
	slices.Sort(seeds)
	seeds = slices.Compact(seeds)
	if *onlySeeds != "" {
		seeds = seedsIn(t, *onlySeeds)
	}
	seen := playAll(t, seeds)
	t.Logf("%d histories had %v", len(seeds), seen)
	for _, situation := range situations {
		if seen[situation] == 0 && *onlySeeds == "" && !t.Failed() {
			t.Errorf("no history has a %s", situation)
		}
	}
}

func seedsIn(t *testing.T, text string) (seeds []uint64) {
	var first, last uint64
	if _, err := fmt.Sscanf(text, "%d-%d", &first, &last); err != nil {
		t.Fatalf("-seeds %s: want two seeds, such as 7-7", text)
	}
	for seed := first; seed <= last; seed++ {
		seeds = append(seeds, seed)
	}
	return seeds
}

// playAll plays histories side by side, and returns the sums of their situations.
func playAll(t *testing.T, seeds []uint64) map[string]int {
	stages := make(chan stage, runtime.GOMAXPROCS(0))
	for range cap(stages) {
		stages <- newStage(t)
	}
	seen, lock := map[string]int{}, sync.Mutex{}
	t.Run("seed", func(all *testing.T) {
		for _, seed := range seeds {
			all.Run(fmt.Sprint(seed), func(t *testing.T) {
				t.Parallel()
				s := <-stages
				defer func() { stages <- s }()
				if all.Failed() && flag.Lookup("test.failfast").Value.String() == "true" {
					return // that flag does not stop parallel tests
				}
				h := s.begin(t, seed)
				defer h.end()
				h.setUp()
				h.play()
				lock.Lock()
				defer lock.Unlock()
				for situation, n := range h.seen {
					seen[situation] += n
				}
			})
		}
	})
	return seen
}

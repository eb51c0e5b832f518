//go:build system

package scripts

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/internal/testrun"
)

// delivered is an event as docs/api.md describes it.
type delivered struct {
	ID, Type string
	Data     struct {
		Object, Claim, Proof string
		Leaf                 uint64 `json:",string"`
		Receipt              json.RawMessage
	}
}

var webhookSecret = []byte("a secret of more than 24 bytes")

// books is a receiver that fails while it is down.
type books struct {
	t *testing.T

	mu       sync.Mutex
	down     int // requests that it still refuses
	received []delivered
}

func (b *books) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return // the sender was killed
	}
	mac := hmac.New(sha256.New, webhookSecret)
	mac.Write(append([]byte(r.Header.Get("webhook-id")+"."+r.Header.Get("webhook-timestamp")+"."), body...))
	var e delivered
	if err := json.Unmarshal(body, &e); err != nil || e.ID != r.Header.Get("webhook-id") || r.Header.Get("webhook-signature") != "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)) {
		b.t.Errorf("a wrong request (%v): %v", err, r.Header)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	switch b.down--; {
	case b.down == 1:
		panic(http.ErrAbortHandler)
	case b.down >= 0:
		w.WriteHeader(http.StatusServiceUnavailable)
	default:
		b.received = append(b.received, e)
	}
}

// events returns what has arrived, without immediate repetitions.
func (b *books) events() []delivered {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.CompactFunc(slices.Clone(b.received), func(x, y delivered) bool { return x.ID == y.ID })
}

// background runs a command until stop kills it.
func (f *fund) background(line string, more ...string) (stop func() string) {
	p := f.shell().Start(line, more...)
	return func() string {
		p.Kill()
		return p.Output()
	}
}

// checkEvents starts the nodes of a finished demo. A watch that is killed again and again, with a receiver that is down
// for a while, must deliver the same events in the same order as one that is left alone.
func checkEvents(t *testing.T, f *fund) {
	for _, node := range []string{"fund", "agency", "verifier"} {
		f.shell().Serve(node, "")
	}
	receiver := &books{t: t, down: 2}
	server := httptest.NewServer(receiver)
	defer server.Close()
	f.put("secret", "whsec_"+base64.StdEncoding.EncodeToString(webhookSecret)+"\n", 0o600)
	f.put("calm.jsonl", "", 0o600)
	f.put("own.txt", "", 0o600)
	const only = " --only settlement.held,payment,withdrawal,dispute,claim"
	f.background("watch --events --position calm.json --key ann.key"+only+" --exec", "cat >>calm.jsonl")
	f.background("watch --events --only claim,withdrawal.paid --key sola.key --exec", `echo "$EVENT $CLAIM" >>own.txt`)
	watch := "watch --events --position killed.json --key ben.key --webhook-secret-file secret --webhook " + server.URL + only

	stop := f.background(watch)
	f.until("the first event", func() bool { return len(receiver.events()) > 0 })
	f.expect(1, watch, "another watch uses the position")
	f.run("deposit --account treasury --amount 5.00 --reference fees" + desk)
	f.put("pay.json", `{"title": "Cable", "destination": "payer/grant", "amount": "300", "vote_window_epochs": "60"}`, 0o600)
	payment := firstGroup(`disbursement (\w{64})`, f.run("treasury submit pay.json --key ann.key --yes"))
	f.run("treasury open %s --key ann.key --yes", payment)
	f.run("treasury vote %s --verdict approve --key ann.key --yes", payment)
	f.run("treasury veto %s --reason twice --key ben.key --yes", payment)
	if out := stop(); !strings.Contains(out, "responded with 503 Service Unavailable. Next attempt in 2s") {
		t.Errorf("the pause does not grow:\n%.2000s", out)
	}
	ended := func(list []delivered) bool { return len(list) > 0 && list[len(list)-1].Type == "payment.cancelled" }
	random := rand.New(rand.NewPCG(testrun.Seed(t), 1))
	kills, said := 0, ""
	for ; !ended(receiver.events()); kills++ {
		stop, goal := f.background(watch+" --after now"), len(receiver.events())+1+random.IntN(60)
		f.until("more events", func() bool { got := receiver.events(); return len(got) >= goal || ended(got) })
		<-time.After(time.Duration(random.IntN(10_000)) * time.Microsecond)
		said += stop()
	}
	if kills > 0 && !strings.Contains(said, "--after counts only for a new position") {
		t.Errorf("watch does not say that its position counts:\n%.500s", said)
	}
	f.until("the calm watch", func() bool {
		return bytes.Contains(f.file("calm.jsonl"), []byte(`"payment.cancelled"`)) && bytes.HasSuffix(f.file("calm.jsonl"), []byte("\n"))
	})

	var want []delivered
	for line := range bytes.Lines(f.file("calm.jsonl")) {
		want = append(want, delivered{})
		f.must(json.Unmarshal(line, &want[len(want)-1]))
	}
	got := receiver.events()
	if t.Logf("%d events, %d kills", len(got), kills); !slices.EqualFunc(got, want, func(x, y delivered) bool { return x.ID == y.ID && bytes.Equal(x.Data.Receipt, y.Data.Receipt) }) {
		t.Errorf("got %d events, which are not the %d of the calm watch in their order", len(got), len(want))
	}
	checkStory(t, f, got)
	f.until("the company's own events", func() bool { return bytes.Contains(f.file("own.txt"), []byte("claim.paid")) })
	// Each log entry with votes causes one event, and votes that are sent together may share an entry.
	name, settled := "grant/sola/"+monthAgo(1), ""
	for line := range strings.Lines(string(f.file("calm.jsonl"))) {
		if strings.Contains(line, `"claim.settled"`) && strings.Contains(line, name) {
			settled += "claim.settled N\n"
		}
	}
	if own := string(f.file("own.txt")); settled == "" || own != strings.ReplaceAll(settled+"claim.sent N\nwithdrawal.paid N\nclaim.paid N\n", "N", name) {
		t.Errorf("sola got:\n%s", own)
	}
}

// checkStory compares the events with what the demo has done.
func checkStory(t *testing.T, f *fund, events []delivered) {
	count := map[string]int{}
	for i, e := range events {
		if count[e.Type]++; i > 0 && e.Data.Leaf < events[i-1].Data.Leaf || e.Data.Claim == "" && !strings.HasPrefix(e.Type, "payment") {
			t.Errorf("event %d, %s, is out of order or lacks its claim", i, e.ID)
		}
	}
	for eventType, want := range map[string]int{
		"settlement.held": 3*310 + 1, "dispute.open": 2, "dispute.upheld": 1, "dispute.dismissed": 1, "withdrawal.sent": 3, "withdrawal.paid": 3,
		"claim.sent": 3, "claim.paid": 3, "payment.draft": 1, "payment.voting": 1, "payment.cancelled": 1,
	} {
		if count[eventType] != want {
			t.Errorf("%d events %s, want %d: %v", count[eventType], eventType, want, count)
		}
	}
	if count["claim.contested"] == 0 || count["claim.decided"] == 0 || count["claim.settled"] > 10 {
		t.Errorf("want an event for each decision about a claim, and not for each row: %v", count)
	}
	f.must(os.WriteFile(f.path("last.tlog-proof"), []byte(events[len(events)-1].Data.Proof), 0o600))
	f.expect(0, "receipt verify last.tlog-proof", "verified")
}

// A notification that fails is repeated while its condition lasts.
func TestFailedNotificationIsRepeated(t *testing.T) {
	t.Parallel()
	f := &fund{TB: t, dir: t.TempDir()}
	silent := httptest.NewServer(http.NotFoundHandler())
	defer silent.Close()
	f.put("calls", "", 0o600)
	f.background("watch --every 1s --api https://"+silent.Listener.Addr().String()+" --exec", `echo "$CONDITION" >>calls; test -e failed || { touch failed; exit 1; }`)
	f.until("a second call", func() bool { return string(f.file("calls")) == "no_answer\nno_answer\n" })
}

// goneWebhook returns the flags for a webhook that answers 410.
func (f *fund) goneWebhook() string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusGone) }))
	f.Cleanup(server.Close)
	f.put("secret", "whsec_"+base64.StdEncoding.EncodeToString(webhookSecret)+"\n", 0o600)
	return " --webhook-secret-file secret --webhook " + server.URL
}

// The status is 2, after which systemd does not restart the service.
func TestGoneWebhookEndsTheWatchOfConditions(t *testing.T) {
	t.Parallel()
	f := &fund{TB: t, dir: t.TempDir()}
	silent := httptest.NewServer(http.NotFoundHandler())
	defer silent.Close()
	f.expect(2, "watch --api https://"+silent.Listener.Addr().String()+f.goneWebhook(), "no_answer raised", "responded with 410 Gone", "still raised")
}

// checkGoneWebhook checks that a new URL gets the event that the old one refused, although --after would skip it.
func checkGoneWebhook(t *testing.T, f *fund) {
	const watch = "watch --events --only claim.paid --key ann.key"
	f.expect(2, watch+f.goneWebhook(), "claim.paid evt_", "responded with 410 Gone", "continues with this event")
	receiver := &books{t: t}
	server := httptest.NewServer(receiver)
	defer server.Close()
	stop := f.background(watch + " --after now --webhook-secret-file secret --webhook " + server.URL)
	f.until("the refused event", func() bool { return len(receiver.events()) > 0 })
	if out := stop(); !strings.Contains(out, "takes the position of one that responded with 410") {
		t.Errorf("watch does not say where it begins:\n%s", out)
	}
}

// A claim was paid, and a recovery loses that. Once the transfer is recorded again, the claim, its proof and its events have it.
func TestClaimPaidBeforeARecovery(t *testing.T) {
	t.Parallel()
	f, month := smallFund(t, "", "--dispute-window 1s", "none"), monthAgo(3)
	name := "grant/sola/" + month
	f.write("in.csv", "Meter|kWh", "roof|30")
	f.run("claim submit in.csv --key sola.key --yes --month %s", month)
	f.run("claim sheet %s --out check.csv --key vera.key", name)
	f.run("claim sign check.csv --key vera.key --yes")
	f.await("payable", "claim list --key ann.key")
	f.run("deposit --account treasury --amount 1.00 --reference later --wait-final" + desk)
	f.run("backup save saved --key ann.key")
	f.run("claim pay %s --out transfers.csv"+desk, name)
	f.stopNodes()

	nodes := []string{"new-0", "new-1", "new-2"}
	f.run("recover start start --journal saved")
	for _, node := range nodes {
		f.shell().InitNode(node, node, "")
	}
	f.run("recover plan --start start --node new-0/node.json --node new-1/node.json --node new-2/node.json --reason fire --out era.json")
	for _, node := range nodes {
		f.run("recover sign era.json --start start --dir %s --yes", node)
	}
	f.run("genesis follow --era era.json --yes")
	for _, node := range nodes {
		f.shell().Serve(node, "--recovery era.json --recovery-start start")
	}
	f.await("accepted: record_payout", "treasury record-payout --lost provider/sola --amount 3.00 --payee Sola --reference "+f.read("transfers.csv")[1][0]+desk)
	if c := f.claim(name); c.Amounts.Paid != "300" {
		t.Errorf("the claim lacks its payment: %+v", c)
	}
	f.await(`3\.00 USD paid`, "claim proof --out proof --key ann.key "+name)
	f.put("events", "", 0o600)
	f.background("watch --events --only claim.paid --position position --key ann.key --exec", "echo $CLAIM >>events")
	f.until("claim.paid", func() bool { return string(f.file("events")) == name+"\n" })
	checkGoneWebhook(t, f)
}

package agent

import (
	"crypto/x509"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"testing"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// nodeWithout serves a node that refuses attestations to readings that are gone. It also lists those
// as open if it lies. It returns the numbers of the accepted votes.
func nodeWithout(t *testing.T, gone func(uint64) bool, lies bool, requests *int) (*client.Client, *[]uint64) {
	accepted := new([]uint64)
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		*requests++
		if r.Method == http.MethodGet {
			_ = json.NewEncoder(w).Encode(openReadings(r, func(n uint64) bool { return lies || !gone(n) }))
			return
		}
		body, _ := io.ReadAll(r.Body)
		e, err := envelope.Parse(body)
		if err != nil {
			t.Error(err)
		}
		c, _ := fsm.FromEnvelope(e)
		var numbers []uint64
		for _, span := range c.Body().(*fsm.Attest).Ranges {
			for n := span.From; n <= span.To; n++ {
				numbers = append(numbers, n)
			}
		}
		if slices.ContainsFunc(numbers, gone) {
			w.Header().Set("Content-Type", api.ProblemContentType)
			w.WriteHeader(http.StatusNotFound)
			_ = json.NewEncoder(w).Encode(api.Problem{Status: http.StatusNotFound, Code: string(fsm.NotFound)})
			return
		}
		*accepted = append(*accepted, numbers...)
		_ = json.NewEncoder(w).Encode(api.Outcome{ID: c.Identity().String(), Accepted: true})
	}))
	t.Cleanup(server.Close)
	config := client.Config{URLs: []string{server.URL}, CA: x509.NewCertPool()}
	config.CA.AddCert(server.Certificate())
	c, err := client.Dial(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c, accepted
}

// lastNumber is the newest reading of the tests' market.
const lastNumber = 1_100

// openReadings answers a request for a page of open readings.
func openReadings(r *http.Request, open func(uint64) bool) (page api.Readings) {
	after, _ := strconv.ParseUint(r.URL.Query().Get("after"), 10, 64)
	for n := after + 1; n <= lastNumber; n++ {
		if len(page.Readings) == pageSize {
			page.Next = decimal(uint64(page.Readings[pageSize-1].Number))
			break
		}
		if open(n) {
			page.Readings = append(page.Readings, reading(n, 1000, 100))
		}
	}
	return page
}

// A reading that can no longer be voted on costs no other reading its vote, also within a range.
func TestVotesOnTheOthersCount(t *testing.T) {
	var ballots []ballot
	for n := range uint64(lastNumber) {
		ballots = append(ballots, ballot{number: n + 1, identity: identityOf(n + 1), vote: Accept})
	}
	for name, test := range map[string]struct {
		gone           func(uint64) bool
		lies           bool
		accepted, most int
	}{
		"none":                 {func(uint64) bool { return false }, false, 1_100, 2},
		"two":                  {func(n uint64) bool { return n == 7 || n == 1_050 }, false, 1_098, 10},
		"all but some":         {func(n uint64) bool { return n < 1_020 }, false, 81, 10},
		"two, listed":          {func(n uint64) bool { return n == 7 || n == 1_050 }, true, 1_098, 50},
		"all but some, listed": {func(n uint64) bool { return n < 1_090 }, true, 11, 2 * (maxParts + 5)},
	} {
		t.Run(name, func(t *testing.T) {
			requests := 0
			w := voterWith(10)
			c, accepted := nodeWithout(t, test.gone, test.lies, &requests)
			w.agent.config.Client, w.nonce, w.lane = c, 1, "0"
			w.agent.signer = command.Signer{Key: ed25519.NewKeyFromSeed(make([]byte, 32))}
			if err := w.attest(t.Context(), ballots); err != nil {
				t.Fatal(err)
			}
			if len(*accepted) != test.accepted || !slices.IsSorted(*accepted) || requests > test.most {
				t.Errorf("%d votes count after %d requests, want %d after at most %d", len(*accepted), requests, test.accepted, test.most)
			}
		})
	}
}

// The agent gives up no vote for a refusal that it does not know.
func TestUnknownRefusalKeepsTheVotes(t *testing.T) {
	for code, final := range map[string]bool{"Queued": false, string(fsm.NotFound): true} {
		if err := voterWith(10).refused(&client.Refused{Code: code}); err == nil || errors.Is(err, errOutOfReach) != final {
			t.Errorf("%s: %v", code, err)
		}
	}
}

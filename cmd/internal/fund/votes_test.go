package fund

import (
	"bytes"
	"crypto/sha256"
	"crypto/x509"
	"fmt"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
	"github.com/tallyvault/tallyvault/transport/testdata/nodeless"
)

// identityOf is the made-up identity of reading n.
func identityOf(n uint64) []byte { return bytes.Repeat([]byte{byte(n)}, 32) }

func live(numbers ...uint64) []api.Reading {
	var list []api.Reading
	for _, n := range numbers {
		list = append(list, api.Reading{Number: api.Uint64(n), Identity: fmt.Sprintf("%x", identityOf(n))})
	}
	return list
}

func TestAttestationCoversRunsOfLiveReadings(t *testing.T) {
	parts, err := SplitVotes(fsm.Attest{Market: "energy", Rejects: []uint64{4, 9}}, live(3, 4, 5, 9, 11, 12), oracle.MaxAttested)
	if err != nil || len(parts) != 1 {
		t.Fatal(parts, err)
	}
	b := parts[0]
	hash := func(numbers ...uint64) [32]byte {
		var all []byte
		for _, n := range numbers {
			all = append(all, identityOf(n)...)
		}
		return sha256.Sum256(all)
	}
	want := []fsm.AttestedRange{
		{From: 3, To: 5, Hash: hash(3, 4, 5)}, {From: 9, To: 9, Hash: hash(9)}, {From: 11, To: 12, Hash: hash(11, 12)},
	}
	if !reflect.DeepEqual(b.Ranges, want) || !reflect.DeepEqual(b.Rejects, []uint64{4, 9}) {
		t.Errorf("attestation %+v", b)
	}
}

func TestSplitVotesRefusesAWrongIdentity(t *testing.T) {
	_, err := SplitVotes(fsm.Attest{}, []api.Reading{{Number: 3, Identity: "00"}}, 1)
	if err == nil || !strings.Contains(err.Error(), "the node's answer for reading 3") {
		t.Error(err)
	}
}

// Each reading gets its vote in exactly one command, and each command keeps the limits.
func TestSplitVotes(t *testing.T) {
	for _, step := range []uint64{1, 2} { // without and with gaps between the numbers
		all := fsm.Attest{Market: "energy"}
		var list []api.Reading
		for n := uint64(1); len(list) < 2500; n += step {
			list = append(list, api.Reading{Number: api.Uint64(n), Identity: strings.Repeat("ab", 32)})
			if n%3 == 0 {
				all.Rejects = append(all.Rejects, n)
			} else if n > 1500 {
				all.Exclusions = append(all.Exclusions, fsm.Exclusion{Number: n, Total: 1 << 63, Reason: "night"})
			}
		}
		parts, err := SplitVotes(all, list, oracle.MaxAttested)
		if err != nil {
			t.Fatal(err)
		}
		var joined fsm.Attest
		voted := 0
		for _, p := range parts {
			before := voted
			for _, r := range p.Ranges {
				for n := r.From; n <= r.To; n++ {
					if n != uint64(list[voted].Number) {
						t.Fatalf("a vote on %d instead of %d", n, list[voted].Number)
					}
					voted++
				}
			}
			within := func(n uint64) bool { return n >= p.Ranges[0].From && n <= p.Ranges[len(p.Ranges)-1].To }
			if _, err := command.Parse(command.Unsigned("attest", p)); err != nil || voted-before > oracle.MaxAttested || len(p.Ranges) > oracle.MaxRanges ||
				slices.ContainsFunc(p.Exclusions, func(x fsm.Exclusion) bool { return !within(x.Number) }) {
				t.Fatalf("%d readings in %d ranges: %v", voted-before, len(p.Ranges), err)
			}
			joined.Rejects, joined.Exclusions = append(joined.Rejects, p.Rejects...), append(joined.Exclusions, p.Exclusions...)
		}
		if voted != len(list) || !slices.Equal(joined.Rejects, all.Rejects) || !slices.Equal(joined.Exclusions, all.Exclusions) {
			t.Errorf("%d votes, %d rejects, %d exclusions", voted, len(joined.Rejects), len(joined.Exclusions))
		}
	}
}

// reviewOf returns the review of a vote by a node that lists its agreements to the oracle, or hides them.
func (w *world) reviewOf(vote *fsm.Attest, hidesAgreements bool) (review.Report, error) {
	server := nodeless.NewServer()
	server.Node = w.Memory
	server.Unknown = func(r *http.Request) { w.t.Errorf("the review requests %s", r.URL) }
	listening := httptest.NewTLSServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		if hidesAgreements && r.URL.Path == string(api.GetAgreements) {
			r.URL.RawQuery += "&payer=other"
		}
		server.ServeHTTP(out, r)
	}))
	defer listening.Close()
	authority := x509.NewCertPool()
	authority.AddCert(listening.Certificate())
	node := must(client.Dial(client.Config{
		URLs: []string{listening.URL}, CA: authority, Key: keyOf("vera"), Cluster: w.genesis.ClusterID(), NoRetry: true,
		Clock: func() time.Time { return w.now },
	}))
	defer node.Close()
	public := publicOf("vera")
	id := envelope.KeyIDOf(public[:])
	vote.Header = command.HeadersFor(w.genesis, w.now).Single("14", w.nonces["vera"]+1, &id)
	return review.Check(w.t.Context(), review.Request{
		Commands: []envelope.Envelope{command.Unsigned("attest", vote)}, Goal: review.ToSubmit, Keys: []envelope.KeyID{id},
		Author: true, Words: words.Describer{Genesis: w.genesis}, Node: node,
	})
}

func TestAMisfitIsShownToAnOracleThatCannotReadTheAgreement(t *testing.T) {
	w := submitted(t, "vera")
	carryOut(w, "vera", w.sign(december))
	w.sendMonth(january, "e-1,40,")
	early := w.sign(january).Payloads[0]
	w.dispute("sola", december, "e-1", oracle.FalseReading, 30*kWh)

	const cause = "it states 40 kWh, but its register would now count 110 kWh"
	_, err := w.reviewOf(early, false)
	wantMatch(t, err, cause)
	report, err := w.reviewOf(early, true)
	if err != nil {
		t.Fatal(err)
	}
	wantMatch(t, report.Findings, cause+".*none that your key may read")
}

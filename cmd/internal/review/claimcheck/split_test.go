package claimcheck

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/command"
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
	if err == nil || !strings.Contains(err.Error(), "the node's response for reading 3") {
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

package agent

import (
	"cmp"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"
	"pgregory.net/rapid"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/testrun/property"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// someBallot returns a random vote, sometimes with an observed register.
func someBallot(t *rapid.T, n uint64) ballot {
	b := ballot{number: n, identity: identityOf(n), vote: Accept}
	if rapid.IntRange(0, 9).Draw(t, "reject") == 0 {
		b.vote = Reject
	}
	if rapid.IntRange(0, 3).Draw(t, "observed") == 0 {
		register := n * 10
		b.observed = &register
	}
	if b.vote == Accept && rapid.IntRange(0, 3).Draw(t, "excluded") == 0 {
		b.excluded = &exclusion{n * 7, causeRate}
	}
	return b
}

func identityOf(n uint64) oracle.Identity { return oracle.Identity{byte(n >> 8), byte(n)} }

// The attestations contain exactly the given votes, keep the limits, and have the
// right hash in every range.
func TestAttestationsContainTheVotes(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		var ballots []ballot
		n := uint64(rapid.IntRange(1, 5).Draw(t, "first"))
		for range rapid.IntRange(0, 3000).Draw(t, "votes") {
			ballots = append(ballots, someBallot(t, n))
			n += uint64(rapid.SampledFrom([]int{1, 1, 1, 1, 1, 1, 1, 1, 2, 50}).Draw(t, "gap"))
		}
		cast := map[uint64]ballot{}
		last := uint64(0)
		for left := ballots; len(left) > 0; {
			var a fsm.Attest
			a, left = pack("energy", left)
			votes, values, excluded := map[uint64]Vote{}, map[uint64]uint64{}, map[uint64]*exclusion{}
			for _, x := range a.Exclusions {
				excluded[x.Number] = &exclusion{x.Total, x.Reason}
			}
			for _, n := range a.Rejects {
				votes[n] = Reject
			}
			for _, v := range a.Values {
				values[v.Number] = v.Register
			}
			readings := 0
			for _, r := range a.Ranges {
				if r.From <= last || r.To < r.From {
					t.Fatalf("range %d-%d after %d", r.From, r.To, last)
				}
				var identities []oracle.Identity
				for i := r.From; i <= r.To; i++ {
					identities = append(identities, identityOf(i))
					b := ballot{number: i, vote: cmp.Or(votes[i], Accept), excluded: excluded[i]}
					if register, ok := values[i]; ok {
						b.observed = &register
					}
					cast[i] = b
					readings++
				}
				if r.Hash != oracle.RangeHash(identities) {
					t.Fatalf("range %d-%d has the wrong hash", r.From, r.To)
				}
				last = r.To
			}
			if len(a.Ranges) > oracle.MaxRanges || readings > oracle.MaxAttested || readings == 0 {
				t.Fatalf("%d ranges with %d readings", len(a.Ranges), readings)
			}
		}
		if len(cast) != len(ballots) {
			t.Fatalf("%d votes in the attestations, %d cast", len(cast), len(ballots))
		}
		for _, b := range ballots {
			got := cast[b.number]
			if !reflect.DeepEqual(got.excluded, b.excluded) || got.vote != b.vote || (got.observed == nil) != (b.observed == nil) || b.observed != nil && *got.observed != *b.observed {
				t.Fatalf("vote on %d is lost or turned", b.number)
			}
		}
	})
}

// The longest votes on 1,024 readings take several commands, and each fits.
func TestAttestationsFitACommand(t *testing.T) {
	register := ^uint64(0)
	var ballots []ballot
	for n := register - oracle.MaxAttested; n < register; n++ {
		ballots = append(ballots, ballot{number: n, identity: identityOf(n), vote: Accept, observed: &register, excluded: &exclusion{register, causeNight}})
	}
	signer := command.Signer{Key: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), Era: strings.Repeat("0", 64)}
	commands, votes := 0, 0
	for left := ballots; len(left) > 0; commands++ {
		var a fsm.Attest
		a, left = pack(strings.Repeat("e", 64), left)
		votes += len(a.Exclusions)
		e, err := signer.Build(&a, "15", register, time.Now(), lifeOfVote)
		if err != nil {
			t.Fatal(err)
		}
		if _, refusal := fsm.FromEnvelope(e); refusal != nil {
			t.Error(refusal)
		}
	}
	if commands < 2 || votes != len(ballots) {
		t.Errorf("%d votes in %d attestations", votes, commands)
	}
}

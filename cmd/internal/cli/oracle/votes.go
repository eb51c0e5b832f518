package oracle

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"sort"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/files/keyfile"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// checkOwnVotes refuses a vote that contradicts an earlier one of the same oracle. Only the first one counts, and the
// second would be evidence against her.
func checkOwnVotes(ctx context.Context, node *client.Client, key keyfile.Signer, b fsm.Attest, list []api.Reading) error {
	own, err := shell.KeyNamed(ctx, node, envelope.KeyID(key.ID()).String())
	if err != nil {
		return nil //nolint:nilerr // the cluster refuses an unknown key, and says why
	}
	for _, r := range list {
		_, rejects := slices.BinarySearch(b.Rejects, uint64(r.Number))
		for _, v := range r.Votes {
			if v.Oracle == own.Principal && (v.Vote == "reject") != rejects {
				return shell.WithAdvice(fmt.Errorf("you have voted to %s reading %d, and a vote is final", v.Vote, r.Number),
					"Vote in the same way, or leave it out of the range. Nothing was signed.")
			}
		}
	}
	return nil
}

// SplitVotes divides the votes on readings into parts that fit one command, each with at most so many votes.
func SplitVotes(all fsm.Attest, list []api.Reading, most int) (parts []fsm.Attest, err error) {
	const mostExclusions = 256 // so that their bytes fit
	for len(list) > 0 {
		n, ranges := 1, 1
		for ; n < min(len(list), most); n++ {
			if list[n].Number != list[n-1].Number+1 {
				ranges++
			}
			if ranges > oracle.MaxRanges || len(all.Exclusions) > mostExclusions && all.Exclusions[mostExclusions].Number == uint64(list[n].Number) {
				break
			}
		}
		last := uint64(list[n-1].Number)
		rejects, _ := slices.BinarySearch(all.Rejects, last+1)
		exclusions := sort.Search(len(all.Exclusions), func(i int) bool { return all.Exclusions[i].Number > last })
		part, err := attestation(all.Market, list[:n], all.Rejects[:rejects])
		if err != nil {
			return nil, err
		}
		part.Exclusions = all.Exclusions[:exclusions]
		parts, list, all.Rejects, all.Exclusions = append(parts, part), list[n:], all.Rejects[rejects:], all.Exclusions[exclusions:]
	}
	return parts, nil
}

// attestation builds the votes on open readings, with one range for each run of
// consecutive numbers.
func attestation(market string, list []api.Reading, rejects []uint64) (fsm.Attest, error) {
	b := fsm.Attest{Market: market, Rejects: slices.Compact(slices.Sorted(slices.Values(rejects)))}
	if len(list) == 0 {
		return b, fmt.Errorf("none of these readings of market %s is open", market)
	}
	shown := map[uint64]bool{}
	digest := sha256.New()
	for i, r := range list {
		id, err := envelope.ParseIdentity(r.Identity)
		if err != nil {
			return b, fmt.Errorf("the node's answer for reading %d: %w", r.Number, err)
		}
		n := uint64(r.Number)
		shown[n] = true
		if i == 0 || n != b.Ranges[len(b.Ranges)-1].To+1 {
			b.Ranges = append(b.Ranges, fsm.AttestedRange{From: n})
			digest.Reset()
		}
		digest.Write(id[:])
		run := &b.Ranges[len(b.Ranges)-1]
		run.To, run.Hash = n, [32]byte(digest.Sum(nil))
	}
	for _, n := range b.Rejects {
		if !shown[n] {
			return b, shell.Usage("--reject %d: this reading is not open, or not in the range", n)
		}
	}
	return b, nil
}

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

// attestation begins the votes on open readings. SplitVotes adds their ranges.
func attestation(market string, list []api.Reading, rejects []uint64) (fsm.Attest, error) {
	b := fsm.Attest{Market: market, Rejects: slices.Compact(slices.Sorted(slices.Values(rejects)))}
	if len(list) == 0 {
		return b, fmt.Errorf("none of these readings of market %s is open", market)
	}
	for _, n := range b.Rejects {
		if !slices.ContainsFunc(list, func(r api.Reading) bool { return uint64(r.Number) == n }) {
			return b, shell.Usage("--reject %d: this reading is not open, or not in the range", n)
		}
	}
	return b, nil
}

// SplitVotes divides the votes on readings into parts that fit one command, each with at most so many votes.
// The readings, and the rejects and exclusions of all, ascend by number.
func SplitVotes(all fsm.Attest, list []api.Reading, most int) (parts []fsm.Attest, err error) {
	const mostExclusions = 256 // so that their bytes fit
	for len(list) > 0 {
		fitting := list[:min(len(list), most, oracle.MaxAttested)]
		if len(all.Exclusions) > mostExclusions {
			next := all.Exclusions[mostExclusions].Number
			fitting = fitting[:sort.Search(len(fitting), func(i int) bool { return uint64(fitting[i].Number) >= next })]
		}
		ranges, covered, err := rangesOf(fitting)
		if err != nil {
			return nil, err
		}
		last := ranges[len(ranges)-1].To
		rejects, _ := slices.BinarySearch(all.Rejects, last+1)
		exclusions := sort.Search(len(all.Exclusions), func(i int) bool { return all.Exclusions[i].Number > last })
		part := fsm.Attest{Market: all.Market, Ranges: ranges, Exclusions: all.Exclusions[:exclusions]}
		part.Rejects = append(part.Rejects, all.Rejects[:rejects]...) // nil if empty, so that the payload omits it
		parts = append(parts, part)
		list, all.Rejects, all.Exclusions = list[covered:], all.Rejects[rejects:], all.Exclusions[exclusions:]
	}
	return parts, nil
}

// rangesOf returns one range for each run of consecutive numbers, as many as a command takes, and the number of
// readings in them.
func rangesOf(list []api.Reading) (ranges []fsm.AttestedRange, covered int, err error) {
	digest := sha256.New()
	for i, r := range list {
		id, err := envelope.ParseIdentity(r.Identity)
		if err != nil {
			return nil, 0, fmt.Errorf("the node's answer for reading %d: %w", r.Number, err)
		}
		if i == 0 || r.Number != list[i-1].Number+1 {
			if len(ranges) == oracle.MaxRanges {
				return ranges, i, nil
			}
			ranges = append(ranges, fsm.AttestedRange{From: uint64(r.Number)})
			digest.Reset()
		}
		digest.Write(id[:])
		run := &ranges[len(ranges)-1]
		run.To, run.Hash = uint64(r.Number), [32]byte(digest.Sum(nil))
	}
	return ranges, len(list), nil
}

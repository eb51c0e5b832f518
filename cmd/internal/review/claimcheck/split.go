package claimcheck

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"sort"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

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
			return nil, 0, fmt.Errorf("the node's response for reading %d: %w", r.Number, err)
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

package oracle

import (
	"context"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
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
					"Vote in the same way, or omit it from the range. Nothing was signed.")
			}
		}
	}
	return nil
}

// attestation begins the votes on open readings. [claimcheck.SplitVotes] adds their ranges.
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

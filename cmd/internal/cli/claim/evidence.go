package claim

import (
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"sync"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/fund/claimproof"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

// A sealable is the checkpoint at which the evidence of a claim was read. It is zero if the node is of an older release.
type sealable struct {
	proof.Checkpoint
	note string
}

func (s sealable) size() string { return strconv.FormatUint(s.Size, 10) }

// download adds all evidence of a claim to its proof.
func (r *run) download(c api.Claim, f *claimproof.File) (at sealable, err error) {
	route := routeOf(api.GetClaimEvidence, nameOf(c))
	query := url.Values{"more": {"true"}, "checkpoint": {"true"}}
	bar, receipts := shell.NewProgressOf(r.c, "receipts"), uint64(0)
	defer bar.End()
	for {
		page, err := read(r, route, query)
		if query.Has("more") && narrow.IsRefusedFilter(err) { // a node of v1.1.1, perhaps only from this page on
			query = url.Values{"after": query["after"]}
			at = sealable{}
			continue
		}
		if err != nil {
			return at, err
		}
		if query.Has("checkpoint") {
			at.note = page.Checkpoint
			if at.Checkpoint, err = proof.ReadCheckpoint([]byte(at.note)); err != nil {
				return at, err
			}
			query.Del("checkpoint")
			query.Set("size", at.size())
		}
		f.Add(page)
		receipts += uint64(len(page.Bundle.Leaves))
		bar.Show(receipts, max(receipts, 2*uint64(c.Rows)))
		if page.Next == "" || page.Next == query.Get("after") {
			return at, nil
		}
		query.Set("after", page.Next)
	}
}

// A committee is the keys that cosign, as a verifier and as the trust policy for a page.
type committee struct {
	verifier *receipt.Verifier
	policy   []byte
}

func (r *run) committee() (keys committee, err error) {
	err = together(
		func() (err error) { keys.verifier, err = fetch(r, r.node.Verifier); return err },
		func() (err error) { keys.policy, err = fetch(r, r.node.Policy); return err },
	)
	return keys, err
}

// seal asks all nodes for their seals, and adds them to a proof if enough agree. The error says why it has none.
// It calls keys only when the first answers have come, so that the caller can read them meanwhile.
func (r *run) seal(c api.Claim, f *claimproof.File, at sealable, keys func() (committee, error)) error {
	if at.note == "" {
		return errors.New("the node is of a release without seals. Write it again when the nodes are upgraded")
	}
	members := sync.OnceValues(func() (claimproof.Sealers, error) {
		known, err := keys()
		if err != nil {
			return claimproof.Sealers{}, err
		}
		return claimproof.SealersAt(known.verifier, at.note, nameOf(c))
	})
	seals, failed := r.readSeals(c, at, func(seals []api.ClaimSeal) bool {
		sealers, err := members()
		return err != nil || len(sealers.Agreed(seals)) >= sealers.Needed()
	})
	sealers, err := members()
	if err != nil {
		return err
	}
	agreed := sealers.Agreed(seals)
	if len(agreed) < len(seals) {
		shell.WarnOfInput(r.c, "only %d of the %d seals of %s are valid and equal. Report that to the operators.", len(agreed), len(seals), c.Name())
	}
	if len(agreed) < sealers.Needed() {
		return r.tooFewSeals(len(agreed), sealers.Needed(), failed)
	}
	f.AddSeals(at.note, agreed)
	return nil
}

func (r *run) readSeals(c api.Claim, at sealable, enough func([]api.ClaimSeal) bool) ([]api.ClaimSeal, client.NodeErrors) {
	ctx, cancel := r.step()
	defer cancel()
	query := url.Values{"size": {at.size()}, "root": {at.Root.String()}}
	return client.ReadFromAll(ctx, r.node, routeOf(api.GetClaimSeal, nameOf(c)), query, enough)
}

func (r *run) tooFewSeals(got, needed int, failed client.NodeErrors) error {
	cause := fmt.Sprintf("it needs the seals of %d nodes, and got %d", needed, got)
	if len(failed) > 0 {
		cause += fmt.Sprintf(" (%v)", failed)
	}
	if r.c.IsSet("api") && len(r.c.StringSlice("api")) < needed {
		return fmt.Errorf("%s. Omit --api, or pass it for each node", cause)
	}
	return fmt.Errorf("%s. Write it again when more nodes run this release and can be reached", cause)
}

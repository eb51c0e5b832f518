package brief

import (
	"encoding/hex"
	"fmt"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/transport/api"
)

// CheckedBody returns the proposal that a node shows and its hash. It fails if the node
// reports another hash.
func CheckedBody(d api.Disbursement) (b fsm.DisbursementBody, content [32]byte, err error) {
	if b.Amount, err = strict.ParseAmount(d.Amount); err != nil {
		return b, content, err
	}
	b.Title, b.Summary, b.Destination, b.Payee, b.Memo, b.ScheduledEpoch = d.Title, d.Summary, d.Destination, d.Payee, d.Memo, uint64(d.ScheduledEpoch)
	for _, dep := range d.Deps {
		id, err := envelope.ParseIdentity(dep)
		if err != nil {
			return b, content, fmt.Errorf("the node names the dependency %q, which is not an id", dep)
		}
		b.Deps = append(b.Deps, id)
	}
	for _, e := range d.ExpectedReceipts {
		amount, err := strict.ParseAmount(e.Amount)
		if err != nil {
			return b, content, err
		}
		b.ExpectedReceipts = append(b.ExpectedReceipts, fsm.ExpectedReceipt{Account: e.Account, Amount: amount})
	}
	for _, f := range d.Asked.Quorum {
		b.Quorum = append(b.Quorum, genesis.Quorum(f))
	}
	b.VoteWindowEpochs, b.TimelockEpochs, b.RollbackWindowEpochs = uint64(d.Asked.VoteWindowEpochs), uint64(d.Asked.TimelockEpochs), uint64(d.Asked.RollbackWindowEpochs)
	content, refusal := b.Content()
	if refusal != nil {
		return b, content, refusal
	}
	if hex.EncodeToString(content[:]) != d.Content {
		return b, content, fmt.Errorf("the node reports the content hash %s, but the content shown has %x: do not vote, and use another node (--api)", d.Content, content)
	}
	return b, content, nil
}

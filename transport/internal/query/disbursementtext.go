package query

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// InvoiceOf returns the hash that payments of one invoice share.
func InvoiceOf(s State, d *treasury.Disbursement) ([sha256.Size]byte, error) {
	body, err := bodyOf(s, d)
	return body.Invoice(), err
}

// bodyOf returns the body of a disbursement. The state has no text of a finished one, so that comes from the journal.
func bodyOf(s State, d *treasury.Disbursement) (treasury.Body, error) {
	if d.Status.Live() {
		return d.Body, nil
	}
	body, there, err := textAt(s, d.Source, d.Content)
	if err == nil && !there {
		err = cluster.ErrIncomplete
	}
	if err != nil {
		return body, fmt.Errorf("reading the text of disbursement %s: %w", d.ID, err)
	}
	return body, nil
}

// ofInvoice returns the disbursements of a list that are for an invoice.
func ofInvoice(s State, invoice [sha256.Size]byte, list []*treasury.Disbursement) (same []*treasury.Disbursement, err error) {
	for _, d := range list {
		found, err := InvoiceOf(s, d)
		if err != nil {
			return nil, err
		}
		if found == invoice {
			same = append(same, d)
		}
	}
	return same, nil
}

// withText describes a disbursement whose body is from [bodyOf].
func withText(s State, d *treasury.Disbursement, body treasury.Body) api.Disbursement {
	out := disbursementOf(s, d)
	if !d.Status.Live() {
		addBody(&out, body)
		out.Source = new(api.Uint64(d.Source))
	}
	return out
}

// WholeDisbursement returns a disbursement with its text. The state has no text of a
// finished one, so the text comes from the journal.
func WholeDisbursement(s State, id string) (api.Disbursement, error) {
	if d, err := s.Disbursement(id); err == nil {
		out := disbursementOf(s, d)
		if d.Status.Live() {
			return out, nil
		}
		err = cmp.Or(addText(s, &out, d.Source, d.Content), addRepeat(s, &out))
		return out, err
	}
	return ForgottenDisbursement(s, id)
}

// ForgottenDisbursement returns a finished disbursement that is not in the state any more.
// Its last receipt describes it.
func ForgottenDisbursement(s State, id string) (api.Disbursement, error) {
	identity, err := envelope.ParseIdentity(id)
	if err != nil {
		return api.Disbursement{}, Missing(treasury.KindDisbursement, id)
	}
	f, err := NewestReceipt(s, fsm.RefDisbursement, id)
	if err != nil {
		return api.Disbursement{}, err
	}
	if f.Body == nil {
		return api.Disbursement{}, Missing(treasury.KindDisbursement, id)
	}
	last, ok := f.Body.(*fsm.DisbursementReceipt)
	if !ok {
		return api.Disbursement{}, errOtherKind
	}
	out := api.Disbursement{
		ID: id, Status: last.Status, Proposer: last.Proposer, ProposerName: s.DisplayName(last.Proposer), DestinationName: s.ownerName(last.Destination), Title: last.Title, Destination: last.Destination, Asset: last.Asset,
		Amount: last.Amount.String(), Content: treasury.ID(last.Content).String(), Asked: termsOf(treasury.Terms{}),
		Ended: &api.Moment{At: last.At, Height: api.Uint64(last.Height)}, Ending: last.Ending, Next: []string{}, Transfer: transferOf(s, treasury.ID(identity), last.Status, last.Destination),
	}
	failure := fieldsOf(last.Facts)
	out.Result = resultOf(last.Ending, failure["detail"], failure["subject"], s.Disbursement)
	proposed, _, err := s.Node.Outcome(identity)
	if err != nil || proposed == nil {
		return out, err
	}
	return out, addText(s, &out, proposed.Leaf, last.Content)
}

// addText adds the text from the command at a journal leaf, if it is there.
func addText(s State, out *api.Disbursement, leaf uint64, content [32]byte) error {
	body, there, err := textAt(s, leaf, content)
	if there {
		addBody(out, body)
		out.Source = new(api.Uint64(leaf))
	}
	return err
}

// textAt returns the body that the command at a journal leaf states. There is none if the command
// has another content, because the draft was amended later, or if this node does not have the leaf
// yet.
func textAt(s State, leaf uint64, content [32]byte) (body treasury.Body, there bool, err error) {
	text, err := s.Node.Leaf(leaf)
	if errors.Is(err, cluster.ErrIncomplete) || errors.Is(err, cluster.ErrNoLeaf) {
		return body, false, nil
	}
	if err != nil || len(text) == 0 || text[0] != fsm.LeafCommand {
		return body, false, err
	}
	command, err := fsm.ParseFrame(text[1:])
	if err != nil {
		return body, false, err
	}
	var stated *fsm.DisbursementBody
	switch b := command.Body().(type) {
	case *fsm.Propose:
		stated = &b.DisbursementBody
	case *fsm.Amend:
		stated = &b.DisbursementBody
	default:
		return body, false, nil
	}
	body, refusal := stated.Body()
	return body, refusal == nil && body.Content() == content, nil
}

// addBody adds everything that people vote on.
func addBody(out *api.Disbursement, b treasury.Body) {
	out.Title, out.Summary, out.Memo = b.Title, b.Summary, b.Memo
	out.Destination, out.Payee, out.Amount = string(b.Destination), b.Payee, b.Amount.String()
	out.ScheduledEpoch, out.Asked = api.Uint64(b.ScheduledEpoch), termsOf(b.Terms)
	out.Invoices = invoicesIn(b)
	for _, dep := range b.Deps {
		out.Deps = append(out.Deps, dep.String())
	}
	for _, e := range b.Expected {
		out.ExpectedReceipts = append(out.ExpectedReceipts, api.ExpectedReceipt{Account: e.Account, Amount: e.Amount.String()})
	}
}

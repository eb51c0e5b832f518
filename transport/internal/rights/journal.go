package rights

import (
	"errors"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/treasury"
)

// Node is the part of a node that the checks of receipts and outcomes read.
type Node interface {
	View() *fsm.View
	Leaf(i uint64) ([]byte, error)
	Refs(kind byte, key string) ([]uint64, error)
	Outcome(id fsm.Identity) (outcome *fsm.Outcome, final bool, err error)
}

// ReadsReceipt reports whether the reader may read a receipt. A kind without a case here
// needs a reader of everything.
func (r Reader) ReadsReceipt(node Node, v *fsm.View, body any) (bool, error) {
	if r.All {
		return true, nil
	}
	switch b := body.(type) {
	case *fsm.PolicyReceipt, *fsm.CutReceipt, *fsm.RulesReceipt:
		return true, nil
	case *fsm.SettlementReceipt:
		return r.ReadsDeal(v, b.Market, b.Provider, b.Payer), nil
	case *fsm.ReleaseReceipt:
		if r.Role != genesis.RolePayer {
			return r.ReadsDeal(v, b.Market, b.Provider, ""), nil
		}
		settlement, err := SettlementReceipt(node, b.Market, b.Settlement) // names the payer
		return err == nil && r.Is(settlement.Payer), err
	case *fsm.DisputeReceipt:
		return r.ReadsDeal(v, b.Market, b.Provider, b.Payer), nil
	case *fsm.FineReceipt:
		return r.Is(b.Provider), nil
	case *fsm.ReadingReceipt:
		return r.ReadsMeter(v, b.Meter), nil
	case *fsm.EvidenceReceipt:
		return r.ReadsMarket(v, b.Market), nil
	case *fsm.WithdrawalReceipt:
		return r.ReadsAccount(treasury.AccountID(b.Account)), nil
	case *fsm.DisbursementReceipt, *fsm.PauseReceipt:
		return r.ReadsTreasury(v), nil
	case *fsm.NoticeReceipt:
		return r.readsNotice(v, b), nil
	case *fsm.ThresholdReceipt:
		// Every key reads the parameters of markets, and so their changes.
		return changesMarket(b) && !r.IsNobody() || r.readsFacts(v, b.Facts), nil
	}
	return false, nil
}

// readsNotice reports whether the reader may read a notice.
func (r Reader) readsNotice(v *fsm.View, b *fsm.NoticeReceipt) bool {
	switch b.Event {
	case fsm.NoticePrices:
		return !r.IsNobody()
	case fsm.NoticeCut, fsm.NoticeGap: // they explain a settlement, so all readers of that may read them
		if r.ReadsMeter(v, b.Fact("meter")) {
			return true
		}
	}
	return r.readsFacts(v, b.Facts)
}

// readsFacts reports whether the facts of a threshold command or a notice concern the reader's own
// account, meters or agreement, such as a deposit or a rebase, or the reader as a provider.
func (r Reader) readsFacts(v *fsm.View, facts []fsm.Field) bool {
	own := false
	for _, f := range facts {
		switch f.Name {
		case "agreement":
			payer, provider, _ := strings.Cut(f.Value, "/")
			a, _ := v.Oracle().Agreement(payer, provider)
			return r.ReadsAgreement(v, a)
		case "account":
			own = r.ReadsAccount(treasury.AccountID(f.Value))
		case "meter":
			own = r.ReadsMeter(v, f.Value)
		case "provider":
			own = r.Is(f.Value)
		default:
			continue
		}
		if !own {
			return false
		}
	}
	return own
}

// readsLeaf reports whether the reader may read a leaf of the journal.
func (r Reader) readsLeaf(node Node, v *fsm.View, leaf []byte) (bool, error) {
	if r.All || len(leaf) == 0 {
		return r.All, nil
	}
	switch leaf[0] {
	case fsm.LeafReceipt:
		_, body, err := fsm.ParseReceipt(leaf)
		if err != nil {
			return false, err
		}
		return r.ReadsReceipt(node, v, body)
	case fsm.LeafCommand:
		c, err := fsm.ParseFrame(leaf[1:])
		return err == nil && r.ReadsCommand(v, c), err
	}
	return false, nil
}

// SettlementReceipt finds the receipt that created a settlement.
func SettlementReceipt(node Node, market string, number uint64) (*fsm.SettlementReceipt, error) {
	key, size := fsm.NumberKey(market, number), node.View().TreeSize()
	leaves, err := node.Refs(fsm.RefSettlement, key)
	if err != nil {
		return nil, err
	}
	for _, leaf := range leaves {
		if leaf >= size {
			break
		}
		text, err := node.Leaf(leaf)
		if err != nil {
			return nil, err
		}
		_, body, err := fsm.ParseReceipt(text)
		if b, ok := body.(*fsm.SettlementReceipt); ok || err != nil {
			return b, err
		}
	}
	return nil, errors.New("the index has no receipt of settlement " + key)
}

// Leaf returns a leaf. One that the reader may not read does not exist for that reader.
func (r Reader) Leaf(node Node, leaf uint64) ([]byte, error) {
	text, err := node.Leaf(leaf)
	if err != nil {
		return nil, err
	}
	readable, err := r.readsLeaf(node, node.View(), text)
	if err == nil && !readable {
		err = cluster.ErrNoLeaf
	}
	return text, err
}

// CommandAt returns the command at a leaf of the journal.
func CommandAt(node Node, leaf uint64) (*fsm.Command, error) {
	text, err := node.Leaf(leaf)
	if err != nil {
		return nil, err
	}
	return fsm.ParseFrame(text[1:])
}

// changesMarket reports whether a receipt is about a change of a market's parameters or of its price series.
func changesMarket(b *fsm.ThresholdReceipt) bool {
	return b.Command == fsm.TypeSetPrices.String() || slices.ContainsFunc(fsm.RefsOf(b), func(ref fsm.Ref) bool { return ref.Kind == fsm.RefMarket })
}

// Outcome returns the outcome of a command if this node has it and the reader may look it
// up. Otherwise it returns nil.
func (r Reader) Outcome(node Node, id envelope.Identity) (*fsm.Outcome, error) {
	o, _, err := node.Outcome(id)
	if err != nil || o == nil || r.All {
		return o, err
	}
	command, err := CommandAt(node, o.Leaf)
	if err != nil || !r.Signed(node.View(), command) {
		return nil, err
	}
	return o, nil
}

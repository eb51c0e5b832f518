package explain

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
)

// kindsOfRefs are the kinds of objects that receipts are about.
var kindsOfRefs = map[byte]string{
	fsm.RefReading: api.KindReading, fsm.RefSettlement: api.KindSettlement,
	fsm.RefDispute: api.KindDispute, fsm.RefDisbursement: api.KindDisbursement, fsm.RefWithdrawal: api.KindWithdrawal,
}

// kindsOfFacts are the kinds of objects that the facts of notices name.
var kindsOfFacts = map[string]string{"agreement": api.KindAgreement, "settlement": api.KindSettlement, "identity": api.KindCommand}

// explainReceipt describes the receipt at a leaf of the journal.
func explainReceipt(s state, name string) (*api.Explanation, error) {
	if !numberShape.MatchString(name) {
		return nil, query.Malformed("id", errors.New("a receipt has the number of a journal leaf, such as receipt/42"))
	}
	leaf := query.ParseNumber(name)
	if leaf >= s.TreeSize() {
		return nil, query.Missing(api.KindReceipt, name)
	}
	text, err := s.reader.Leaf(s.Node, leaf)
	if errors.Is(err, cluster.ErrNoLeaf) {
		return nil, query.Missing(api.KindReceipt, name)
	}
	if err != nil {
		return nil, err
	}
	out := &api.Explanation{Status: query.KindOf(text)}
	if text[0] != fsm.LeafReceipt {
		out.Sentence = fmt.Sprintf("Leaf %s of the journal holds no receipt, but %s", name, leafText[out.Status])
		return out, nil
	}
	body := query.BodyOf(&api.Receipt{Body: text})
	at := query.ReceiptTime(body)
	out.Receipt = &api.Receipt{Leaf: api.Uint64(leaf), Kind: out.Status, Final: leaf < s.FinalSize, Body: text}
	for _, ref := range fsm.RefsOf(body) {
		if kind := kindsOfRefs[ref.Kind]; kind != "" && len(out.Related) < maxNamed {
			out.Related = append(out.Related, kind+"/"+ref.Key)
		}
	}
	out.Sentence = fmt.Sprintf("Receipt %s of %s %s", name, query.TimeText(at), receiptText(s, body))
	awaitFinality(s, out, leaf, at)
	switch b := body.(type) {
	case *fsm.SettlementReceipt:
		err = errors.Join(addMoney(s, out, b.Market, b.Settlement), addCut(s, out, b.Market, b.Settlement, b.Meter))
	case *fsm.ThresholdReceipt:
		if reference := b.Fact("reference"); reference != "" && b.Command == "deposit" {
			err = addCorrections(s, out, reference)
		}
	case *fsm.NoticeReceipt:
		for _, f := range b.Facts {
			if kind := kindsOfFacts[f.Name]; kind != "" {
				out.Related = append(out.Related, kind+"/"+f.Value)
			}
		}
	}
	return out, err
}

// addCorrections names the records that take a deposit back or replace it. They derive their references from its own.
func addCorrections(s state, out *api.Explanation, reference string) error {
	for _, derived := range [][2]string{{"return of ", "a reversal"}, {"correction of ", "a correction"}} {
		found, err := withReference(s, derived[0]+reference)
		if err != nil {
			return err
		}
		for _, o := range found {
			if o.kind != api.KindDisbursement {
				out.Sentence += ". The admins have signed " + derived[1] + " of it"
				out.Related = append(out.Related, o.String())
			}
		}
	}
	return nil
}

var leafText = map[string]string{
	query.KindEntry: "the header of a log entry", query.KindCommand: "a command; tallyvault explain shows the outcome of a command by its id",
	query.KindUndecodable: "an entry that could not be decoded", query.KindEra: "the file of a new era, in which new nodes continue the journal", "": "other data",
}

// receiptText describes what a receipt states.
func receiptText(s state, body any) string {
	switch b := body.(type) {
	case *fsm.SettlementReceipt:
		return fmt.Sprintf("states settlement %s: %s net from %s to %s", fsm.NumberKey(b.Market, b.Settlement), s.Amount(b.Net.String()), b.Payer, b.Provider)
	case *fsm.ReleaseReceipt:
		return fmt.Sprintf("states that the dispute window of settlement %s ended", fsm.NumberKey(b.Market, b.Settlement))
	case *fsm.ReadingReceipt:
		return fmt.Sprintf("states that reading %s closed: %s", fsm.NumberKey(b.Market, b.Number), query.ClosedText(api.Reading{Status: b.Status, Reason: b.Reason}))
	case *fsm.DisputeReceipt:
		if b.IsCorrection() {
			return fmt.Sprintf("states a step of correction %s: %s", fsm.NumberKey(b.Market, b.Dispute), correctionSteps[b.Status])
		}
		return fmt.Sprintf("states a step of dispute %s: %s", fsm.NumberKey(b.Market, b.Dispute), b.Status)
	case *fsm.FineReceipt:
		return fmt.Sprintf("states fines of provider %s: %s imposed, %s paid, %s owed", b.Provider,
			s.Sum(b.Imposed.String()), s.Sum(b.Paid.String()), s.Sum(b.Owed.String()))
	case *fsm.DisbursementReceipt:
		return fmt.Sprintf("states a step of disbursement %+q: %s", b.Title, b.StepText())
	case *fsm.WithdrawalReceipt:
		return fmt.Sprintf("states a step of a withdrawal of %s from %s: %s", s.Amount(b.Amount.String()), b.Account, b.StepText())
	case *fsm.ThresholdReceipt:
		return fmt.Sprintf("states the command %s, signed by %s: %s", b.Command, strings.Join(b.Signers, ", "), fsm.Facts(s.Money().Phrase(), b.Facts))
	case *fsm.NoticeReceipt:
		return fmt.Sprintf("is the notice %s, which moves no money: %s", b.Event, fsm.Facts(s.Money().Phrase(), b.Facts))
	case *fsm.EvidenceReceipt:
		return fmt.Sprintf("states that oracle %s signed two different verdicts on reading %s", b.Oracle, fsm.NumberKey(b.Market, b.Number))
	case *fsm.PauseReceipt:
		return fmt.Sprintf("states that %s paused payments (scope %s): %s", b.By, b.Scope, b.Reason)
	case *fsm.CutReceipt:
		return fmt.Sprintf("states the root of the journal with %s leaves", phrase.Number(b.Size))
	case *fsm.RulesReceipt:
		return fmt.Sprintf("states that the entries after it follow rules %d", b.Rules)
	case *fsm.PolicyReceipt:
		return "states a change of the committee"
	}
	return "has an unknown kind"
}

// lastNotice returns the newest notice that has a fact, and its leaf. It returns nil if there is none.
func lastNotice(s state, fact, value string) (*fsm.NoticeReceipt, uint64, error) {
	found, err := query.ReceiptsAbout(s.State, fsm.RefSubject, fsm.Subject(fact, value))
	for _, f := range slices.Backward(found) {
		if n, is := f.Body.(*fsm.NoticeReceipt); is {
			return n, uint64(f.Shown.Leaf), nil
		}
	}
	return nil, 0, err
}

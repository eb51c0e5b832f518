package explain

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

// addStatement adds to the explanation of a record_statement its refused lines, and its debits that had to wait.
func addStatement(s state, out *api.Explanation, o *fsm.Outcome) error {
	out.Sentence += fmt.Sprintf(", and recorded %s", phrase.Count(query.ParseNumber(out.Outcome.Result["recorded"]), "line"))
	addRefused(out, "line")
	debits, err := delayedDebits(s, o)
	waiting := uint64(0)
	for i, id := range debits {
		if i < maxNamed {
			out.Related = append(out.Related, api.KindCommand+"/"+id)
		}
		if _, waits := delayedNamed(s, id); waits {
			waiting++
		}
	}
	if waiting > 0 {
		out.Sentence += fmt.Sprintf(". %s of it %s for the admins' delay", phrase.Count(waiting, "debit"), phrase.Verb(waiting, "waits", "wait"))
	}
	return err
}

// delayedDebits returns the identities under which the debits of a statement began to wait for the admins' delay. No
// logged command has them, so only notices do.
func delayedDebits(s state, o *fsm.Outcome) (ids []string, err error) {
	command, err := rights.CommandAt(s.Node, o.Leaf)
	if err != nil {
		return nil, err
	}
	references := command.DebitReferences()
	s.OweRows(len(references))
	for _, reference := range references {
		found, err := query.ReceiptsAbout(s.State, fsm.RefSubject, fsm.Subject("reference", reference))
		if err != nil {
			return nil, err
		}
		for _, f := range found {
			if n, is := f.Body.(*fsm.NoticeReceipt); is && n.Event == fsm.NoticeWaiting && n.Entry == o.Entry {
				ids = append(ids, n.Fact("identity"))
			}
		}
	}
	return ids, nil
}

// debitsWithPrefix returns those [delayedDebits] of statements that begin with the digits.
func debitsWithPrefix(s state, statements []*fsm.Outcome, digits string) (found []string, err error) {
	for _, o := range statements {
		ids, err := delayedDebits(s, o)
		if err != nil {
			return nil, err
		}
		found = append(found, slices.DeleteFunc(ids, func(id string) bool { return !strings.HasPrefix(id, digits) })...)
	}
	return found, nil
}

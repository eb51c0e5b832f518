package review

import (
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// reviewForAllGoals returns each finding of a run with those who get it:
//
//	reader     looks at the posted commands
//	file       is their author, and writes them to a file
//	checker    is their author, and asks whether they would pass
//	author     posts them
//	approver   gives them the last signature in the inbox
//	submitter  is their author, and has all keys
//	program    is a submitter who needs the cluster's own refusal, and may overrule the guard of votes
//	sender     sends them when they have all signatures
//
// It compares nothing, so it is only for findings whose point is to stop some of these.
func (s *stage) reviewForAllGoals() string {
	signers := []string{s.author, "ben"}
	if must(command.Parse(s.run[0])).Header() != nil {
		signers = signers[:1]
	}
	all := words.Each(signers, idOf)
	first, last := all[:1], all[len(all)-1:]
	signed := func(names []string) []envelope.Envelope {
		return words.Each(s.run, func(e envelope.Envelope) envelope.Envelope { return signedBy(e, names...) })
	}
	posted := signed(signers[:len(signers)-1])
	var findings []string
	who := map[string][]string{}
	for _, r := range []route{
		{name: "reader", request: Request{Goal: ToRead}, commands: posted},
		{name: "file", request: Request{Goal: ToFile, Author: true, Keys: first}, commands: s.run},
		{name: "checker", request: Request{Goal: ToCheck, Author: true}, commands: s.run},
		{name: "author", request: Request{Goal: ToPost, Author: true, Keys: first}, commands: s.run},
		{name: "approver", request: Request{Goal: ToPost, Keys: last}, commands: posted, inInbox: true},
		{name: "submitter", request: Request{Goal: ToSubmit, Author: true, Keys: all}, commands: s.run},
		{name: "program", request: Request{Goal: ToSubmit, Author: true, Keys: all, OwnAnswer: true, Advisory: true}, commands: s.run},
		{name: "sender", request: Request{Goal: ToSubmit}, commands: signed(signers), signed: true},
	} {
		for _, f := range s.review(r, false).findings {
			text := seen{findings: []Finding{f}}.String()
			if who[text] == nil {
				findings = append(findings, text)
			}
			who[text] = append(who[text], r.name)
		}
	}
	if len(findings) == 0 {
		return noFindings
	}
	return strings.Join(words.Each(findings, func(text string) string { return fmt.Sprint(who[text], " ", text) }), "")
}

package open

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/readonce"
	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/explorer"
)

// postedWait is how long a page waits for the commands that wait for signatures. It does not end their transfer.
const postedWait = 2 * time.Second

// errStillLoading is the gap of a page that has not waited for the end of the read.
var errStillLoading = &api.Problem{Cause: "They are still loading, so the list may be incomplete or out of date.", Recovery: "Load the page again in a moment."}

// A postedList has the commands that wait for signatures, for all pages. It makes one read at a time, which outlasts the page
// that began it. So the list arrives also on a very slow link, and a silent node delays no page for long.
type postedList struct {
	ctx  context.Context // of all reads
	read func(context.Context, phrase.Money) ([]explorer.Posted, error)

	mu      sync.Mutex
	running chan struct{}     // closed at the end of the present read; nil if there is none
	last    []explorer.Posted // of the last read that has ended
	err     error
}

// begin begins a read unless one runs, and returns a channel that is closed at its end.
func (p *postedList) begin(money phrase.Money) <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.running != nil {
		return p.running
	}
	p.running = make(chan struct{})
	go func() { // it ends with ctx
		list, err := p.read(p.ctx, money)
		p.mu.Lock()
		defer p.mu.Unlock()
		p.last, p.err = list, err
		close(p.running)
		p.running = nil
	}()
	return p.running
}

// current is the ReadPosted of the pages. If the read takes long, it returns the result of the one before, with an error.
func (p *postedList) current(ctx context.Context, money phrase.Money) ([]explorer.Posted, error) {
	ended := false
	select {
	case <-p.begin(money):
		ended = true
	case <-time.After(postedWait):
	case <-ctx.Done():
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if !ended && p.err == nil {
		return p.last, errStillLoading
	}
	return p.last, p.err
}

// posted reads the commands that wait for signatures, in this program's words.
func (a *access) posted(ctx context.Context, money phrase.Money) (list []explorer.Posted, err error) {
	if err := a.renew(); err != nil {
		return nil, err
	}
	ctx, cancel := transfer.WithTimeout(ctx, a.timeout)
	defer cancel()
	groups, failed, err := signing.ReadGroups(ctx, a.node, words.Describer{Genesis: a.genesis, Money: money, Now: time.Now()})
	for _, group := range groups {
		list = append(list, explorer.Posted{
			ID: group.ID, Command: group.Command, Words: phrase.Escape(strings.Join(group.Does, "\n")), Standing: group.Standing,
			Waits: group.Waits, MayDecline: group.MayDecline, Disputes: group.Disputes,
		})
	}
	return list, postedGap(failed, err)
}

// A postedMemory keeps the words for the posted commands. An open page looks at the nodes' lists every few seconds, and must
// not read the payloads each time. It is not safe for concurrent use.
type postedMemory struct {
	access *access
	listed string // what the lists and the money were for the words
	words  []explorer.Posted
}

// posted is [access.posted], but reads only the lists while they stay the same.
func (m *postedMemory) posted(ctx context.Context, money phrase.Money) ([]explorer.Posted, error) {
	if err := m.access.renew(); err != nil {
		return nil, err
	}
	ctx, cancel := transfer.WithTimeout(readonce.Ensure(ctx), m.access.timeout)
	defer cancel()
	list, err := m.access.node.ListInbox(ctx)
	if err != nil {
		return nil, postedGap(list.Failed, err)
	}
	listed := fmt.Sprint(money, list.Reader, list.MaySign, words.Each(list.Commands, func(one client.Listed) string {
		return fmt.Sprint(one.ID, one.Required, one.Signers, one.Declined)
	}))
	if listed == m.listed {
		return m.words, postedGap(list.Failed, nil)
	}
	m.words, err = m.access.posted(ctx, money)
	m.listed = listed
	if err != nil { // a payload may be missing
		m.listed = ""
	}
	return m.words, err
}

// postedGap returns why a page may lack commands, or nil.
func postedGap(failed client.NodeErrors, err error) error {
	switch {
	case shell.IsNotForKey(err):
		return nil
	case err != nil:
		text, _ := words.Cause(err)
		return &api.Problem{Cause: sentence.Of(text)}
	case len(failed) > 0:
		text, _ := words.Cause(failed)
		return &api.Problem{Cause: "Each node has a list of its own, and not all have sent theirs: " + sentence.End(text)}
	}
	return nil
}

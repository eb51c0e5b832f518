package open

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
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
	// outdated is set after an action. A read that began earlier may lack its commands, and is repeated.
	outdated atomic.Bool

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
		p.outdated.Store(false)
		list, err := p.read(p.ctx, money)
		for p.outdated.Swap(false) {
			list, err = p.read(p.ctx, money)
		}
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

// A postedMemory keeps the words for the posted commands. An open page looks at the nodes' lists every few seconds, and must
// not read the payloads each time. It is not safe for concurrent use.
type postedMemory struct {
	access *access
	listed string // what the lists and the money were for the words
	groups []signing.Group
}

// posted returns the commands that wait for signatures. While the lists stay the same, it reads only them and the deadlines.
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
	failed := list.Failed
	if listed != m.listed {
		describer := words.Describer{Genesis: m.access.genesis, Money: money, Now: time.Now()}
		m.groups, failed, err = signing.ReadGroups(ctx, m.access.node, describer)
		m.listed = listed
		if err != nil || len(failed) > 0 { // a payload may be missing
			m.listed = ""
		}
	}
	return m.withDeadlines(ctx), postedGap(failed, err)
}

// withDeadlines returns the commands for the pages.
func (m *postedMemory) withDeadlines(ctx context.Context) []explorer.Posted {
	lookup := review.Lookup{Node: m.access.node, Genesis: m.access.genesis}
	return words.Each(m.groups, func(g signing.Group) explorer.Posted {
		remarks := append(words.Each(g.Declines, func(line string) string { return line + "." }), lookup.Deadline(ctx, g.Commands...).String())
		return explorer.Posted{
			ID: g.ID, Command: g.Command, Words: phrase.Escape(strings.Join(g.Does, "\n")),
			Signers: words.Each(g.Commands[0].Signers, words.Line), Missing: g.Commands[0].Missing(), Remarks: strings.Join(remarks, " "),
			Waits: g.Waits, MayDecline: g.MayDecline, Objects: g.Objects,
		}
	})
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

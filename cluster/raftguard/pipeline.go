package raftguard

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/cluster/internal/flight"
)

const (
	// workingMessages is how many messages with entries a follower gets at a time, besides those that its distance adds.
	// It writes each one to its disk by itself, so later entries should share a message.
	workingMessages = 2
	// pipelineBuffer is how many messages may be under way, and how many answers may wait for Raft to read them. It has
	// room for the entries, their announcements and Raft's empty messages.
	pipelineBuffer = 3 * flight.MaxTravelling
)

// A pipeline takes answers off the library's pipeline at once, whether or not Raft reads
// them.
//
// Raft stops reading answers after a negative one: the follower has a newer term, or the
// connection broke. If Raft is sending the next message at that moment, the library's own
// pipeline blocks for ever: it wants to deliver an answer before it accepts another
// message, and the goroutine that would read the answer has ended. Replication to the
// follower would stop while its heartbeats go on, and stopping the node would never
// finish. With the answers taken off, the send returns, and Raft sees that its reader has
// ended.
type pipeline struct {
	raft.AppendPipeline
	announcer
	transport *Transport
	follower  raft.ServerID
	window    *flight.Window         // of the messages with entries
	turn      chan struct{}          // holds a token while Raft or the announcer sends
	checked   chan raft.AppendFuture // wait until enough members have stored their entries
	answers   chan raft.AppendFuture
	closed    chan struct{}
	once      sync.Once
	last      lastMessage // the turn protects it
}

// AppendEntriesPipeline implements raft.Transport.
func (t *Transport) AppendEntriesPipeline(id raft.ServerID, target raft.ServerAddress) (raft.AppendPipeline, error) {
	inner, err := t.NetworkTransport.AppendEntriesPipeline(id, target)
	if err != nil {
		return nil, err
	}
	roundTrip := func() time.Duration {
		trip, _ := t.guard.RoundTrip(string(id))
		return trip
	}
	p := &pipeline{
		AppendPipeline: inner, announcer: newAnnouncer(), transport: t, follower: id,
		window: flight.NewWindow(workingMessages, roundTrip), turn: make(chan struct{}, 1),
		checked: make(chan raft.AppendFuture, pipelineBuffer), answers: make(chan raft.AppendFuture, pipelineBuffer), closed: make(chan struct{}),
	}
	t.mu.Lock()
	t.pipelines[p] = struct{}{}
	t.mu.Unlock()
	go p.take()
	go p.deliver()
	go p.announce()
	return p, nil
}

// AppendEntries implements raft.AppendPipeline. It returns when the next entries may be sent, so that Raft puts all
// that come meanwhile into one message.
func (p *pipeline) AppendEntries(m *raft.AppendEntriesRequest, answer *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	future, err := p.send(m, answer)
	if err == nil && !p.window.Wait(p.closed) {
		return nil, raft.ErrPipelineShutdown
	}
	return future, err
}

func (p *pipeline) send(m *raft.AppendEntriesRequest, answer *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	if !p.takeTurn() {
		return nil, raft.ErrPipelineShutdown
	}
	defer p.endTurn()
	p.transport.prepare(string(p.follower), m)
	if p.transport.isRedundant(string(p.follower), m, &p.last) {
		return nil, nil // Raft does not use the future
	}
	p.sends(m)
	if len(m.Entries) > 0 {
		p.window.Sent(bytesOf(m))
	}
	return p.AppendPipeline.AppendEntries(m, answer)
}

// takeTurn waits until nobody else sends, and returns false if the pipeline is closed first.
func (p *pipeline) takeTurn() bool {
	select {
	case p.turn <- struct{}{}:
		return true
	case <-p.closed:
		return false
	}
}

func (p *pipeline) endTurn() { <-p.turn }

// take corrects answers until Close, which Raft calls when it no longer needs the pipeline.
func (p *pipeline) take() {
	from := p.AppendPipeline.Consumer()
	for {
		select {
		case <-p.closed:
			return
		case answer := <-from:
			if answer.Error() == nil {
				p.transport.guard.roundTrips.record(string(p.follower), answer.Start())
			}
			if p.answersOwn(answer.Request()) && answer.Error() == nil && answer.Response().Success {
				continue
			}
			if len(answer.Request().Entries) > 0 {
				p.window.Answered()
			}
			p.correct(answer)
			stored := answer.Error() == nil && answer.Response().Success
			p.transport.guard.deliveries.answered(string(p.follower), answer.Request(), answer.Start(), stored)
			select {
			case <-p.closed:
				return
			case p.checked <- answer:
			}
		}
	}
}

// deliver passes answers on to Raft, which then counts their entries as stored. A majority would be enough for it.
// If too few members store an entry in time, the answer becomes a refusal. Raft ends the pipeline then, and sends
// the entries again.
func (p *pipeline) deliver() {
	g, refused := p.transport.guard, false
	for {
		select {
		case <-p.closed:
			return
		case answer := <-p.checked:
			if m := answer.Request(); answer.Error() == nil && answer.Response().Success && len(m.Entries) > 0 {
				committee := g.Committee()
				refused = refused || committee.Faulty > 0 && !g.awaitStored(committee, m.Term, m.Entries[len(m.Entries)-1].Index, p.transport.stopping)
				answer.Response().Success = !refused
			}
			select {
			case <-p.closed:
				return
			case p.answers <- answer:
			}
		}
	}
}

// correct turns an answer with a newer term that does not count into a plain refusal, which ends the pipeline
// and not the leadership, and so an answer without the follower's signature.
func (p *pipeline) correct(answer raft.AppendFuture) {
	var crash error
	defer func() {
		if crash != nil {
			p.transport.guard.OnRefused(string(p.follower), crash)
			answer.Response().Success = false
		}
	}()
	defer contain(&crash)
	if answer.Error() != nil {
		p.transport.guard.loseFollower(string(p.follower))
		return
	}
	a, ours := answer.Response(), answer.Request().Term
	if p.transport.guard.lonely(ours) {
		a.Term, a.Success = ours+1, false // Raft steps down
		return
	}
	if p.transport.weighTerm(p.follower, a.Term, ours) != nil {
		a.Term, a.Success = ours, false
	}
	if m := answer.Request(); a.Success && len(m.Entries) > 0 {
		g := p.transport.guard
		a.Success = g.acceptConfirmation(g.Committee(), string(p.follower), m.Term, m.Entries[len(m.Entries)-1].Index, a.Addr) == nil
	}
}

// Consumer implements raft.AppendPipeline.
func (p *pipeline) Consumer() <-chan raft.AppendFuture { return p.answers }

// Close implements raft.AppendPipeline.
func (p *pipeline) Close() error {
	p.once.Do(func() {
		close(p.closed)
		p.transport.mu.Lock()
		defer p.transport.mu.Unlock()
		delete(p.transport.pipelines, p)
	})
	return p.AppendPipeline.Close()
}

package client

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// Inbox has the commands that wait for signatures of admins, merged from all nodes that answered.
type Inbox struct {
	Reader   string // the principal of the client's key
	MaySign  bool   // whether that principal is an admin
	Commands []Pending
	Failed   NodeErrors // the nodes that gave no answer
}

// Pending is a command that waits for signatures.
type Pending struct {
	// Command has the signatures that the nodes have. Each fits the key that it names, but only the
	// cluster can confirm that the key is that of an admin.
	Command  envelope.Envelope
	Signers  []string // according to the nodes, without repetition
	Declined []Declined
	Required int // how many admins must sign
	Issued   time.Time
	Expires  time.Time
}

// Declined is the decision of an admin not to sign a command.
type Declined struct {
	Principal string // according to the node
	api.Declined
}

// WaitsFor reports whether an admin has yet to sign or decline the command.
func (p Pending) WaitsFor(admin string) bool {
	return !slices.Contains(p.Signers, admin) && !p.DeclinedBy(admin)
}

// DeclinedBy reports whether an admin has declined the command.
func (p Pending) DeclinedBy(admin string) bool {
	return slices.ContainsFunc(p.Declined, func(d Declined) bool { return d.Principal == admin })
}

// Missing returns how many more admins must sign.
func (p Pending) Missing() int { return max(p.Required-len(p.Signers), 0) }

// Inbox reads the commands that wait for signatures from all nodes and merges them. It computes the id of
// each command from its text, so a node that alters a command only adds another one, without signatures.
func (c *Client) Inbox(ctx context.Context) (Inbox, error) {
	var in Inbox
	all := c.requestAll(ctx, getRequest(string(api.GetPending), nil))
	found := merger{}
	answered := map[string]bool{}
	for node, t := range all {
		var page api.PendingCommands
		if !t.succeeded() || json.Unmarshal(t.answer.body, &page) != nil || answered[t.answer.by] {
			continue
		}
		answered[t.answer.by] = true
		in.Reader, in.MaySign = cmp.Or(in.Reader, page.Reader), in.MaySign || page.MaySign
		for _, p := range page.Commands {
			found.add(node, p)
		}
	}
	in.Failed = NodeErrors(nil).with(ctx, all)
	if len(answered) == 0 {
		return in, c.noneAnswered(all, in.Failed)
	}
	for _, m := range found {
		if p, open := c.pendingOf(m); open {
			in.Commands = append(in.Commands, p)
		}
	}
	slices.SortFunc(in.Commands, func(a, b Pending) int {
		return cmp.Or(a.Expires.Compare(b.Expires), cmp.Compare(a.Command.Identity().String(), b.Command.Identity().String()))
	})
	return in, nil
}

// merged is one command with what all nodes have added to it.
type merged struct {
	command   envelope.Envelope // without signatures
	header    *fsm.ThresholdHeader
	additions map[claim]*claimed
	required  []int // as each node states it
}

// A claim is the statement of a node that an addition is by an admin.
type claim struct {
	admin    string
	key      envelope.KeyID
	decision string // payload
}

type claimed struct {
	api.Addition
	last int // node that was counted last
}

type merger map[envelope.Identity]*merged

// add adds a command as one node has it. It leaves out signatures that do not fit their key.
func (m merger) add(node int, p api.PendingCommand) {
	e, err := p.Command()
	if err != nil {
		return
	}
	parsed, err := command.Parse(e)
	if err != nil || parsed.ThresholdHeader() == nil {
		return
	}
	id := e.Identity()
	one := m[id]
	if one == nil {
		one = &merged{command: e, header: parsed.ThresholdHeader(), additions: map[claim]*claimed{}}
		one.command.Signatures = nil
		m[id] = one
	}
	one.required = append(one.required, int(p.Required))
	for i, s := range e.Signatures {
		if api.VerifySignature(e, s, p.Signed[i].PublicKey) == nil {
			one.count(node, api.Addition{Admin: p.Signed[i].Principal, Signature: s})
		}
	}
	for _, d := range p.Declined {
		decision, err := d.Statement.Decode()
		if err != nil {
			continue
		}
		_, err = api.ReadDeclined(decision, one.header.Cluster, id)
		if err == nil && api.VerifySignature(decision, decision.Signatures[0], d.PublicKey) == nil {
			one.count(node, api.Addition{Admin: d.Principal, Signature: decision.Signatures[0], Decision: &decision})
		}
	}
}

// count counts a node for an addition, once.
func (m *merged) count(node int, a api.Addition) {
	c := claim{admin: a.Admin, key: a.Signature.KeyID}
	if a.Decision != nil {
		c.decision = string(a.Decision.Payload)
	}
	if m.additions[c] == nil {
		m.additions[c] = &claimed{Addition: a, last: -1}
	}
	if known := m.additions[c]; known.last != node {
		known.Nodes, known.last = known.Nodes+1, node
	}
}

// pendingOf returns the merged command. It is closed if it has expired, or if everybody who signed has
// declined it since.
func (c *Client) pendingOf(m *merged) (p Pending, open bool) {
	h := m.header
	slices.Sort(m.required) // the median, so that a minority of nodes cannot change it
	p = Pending{Command: m.command, Required: m.required[len(m.required)/2], Issued: time.UnixMilli(h.IssuedAt), Expires: time.UnixMilli(h.ExpiresAt)}
	if c.config.Genesis != nil && h.Cluster != c.config.Genesis.Cluster {
		return p, false
	}
	all := make([]api.Addition, 0, len(m.additions))
	for _, a := range m.additions {
		all = append(all, a.Addition)
	}
	now := api.Merge(all)
	for _, d := range now.Declined {
		if read, err := api.ReadDeclined(*d.Decision, h.Cluster, m.command.Identity()); err == nil {
			p.Declined = append(p.Declined, Declined{Principal: d.Admin, Declined: read})
		}
	}
	for _, s := range now.Signed[:min(len(now.Signed), envelope.MaxSignatures-1)] {
		p.Command.Signatures = append(p.Command.Signatures, s.Signature)
		p.Signers = append(p.Signers, s.Admin)
	}
	return p, len(p.Signers) > 0 && p.Expires.After(c.Now())
}

// Package inboxrow merges what the nodes state about one command that waits for signatures.
//
// A row without the payload is only the word of its node. Once any node has delivered the payload, everything is taken
// from it, and each signature is verified against it.
package inboxrow

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// A Row is a command as one node has listed it.
type Row struct {
	api.PendingCommand
	Node       string // its URL
	Identity   envelope.Identity
	signatures []envelope.Signature // as in Signed
	Parsed     *fsm.Command         // nil without the payload
}

// Of decodes a row. A payload overrules the node's word about it.
func Of(node string, p api.PendingCommand) (Row, error) {
	e, err := p.Command()
	if err != nil {
		return Row{}, err
	}
	row := Row{PendingCommand: p, Node: node, signatures: e.Signatures}
	if p.Payload == "" {
		if !slices.Contains(commandNames(), p.Name) {
			return row, errors.New("the command is not known")
		}
		return row, envelope.ParseHex(row.Identity[:], p.ID)
	}
	if row.Parsed, err = command.Parse(e); err != nil {
		return row, err
	}
	if row.Parsed.ThresholdHeader() == nil {
		return row, errors.New("the command takes one signature")
	}
	row.Identity = e.Identity()
	row.Name = row.Parsed.Name()
	return row, nil
}

var commandNames = sync.OnceValue(fsm.CommandNames)

// HasPayload reports whether a node has delivered the payload.
func HasPayload(rows []Row) bool {
	return slices.ContainsFunc(rows, func(r Row) bool { return r.Parsed != nil })
}

// Disagree reports whether nodes describe one payload differently.
func Disagree(rows []Row) bool {
	first := rows[0]
	return slices.ContainsFunc(rows, func(r Row) bool {
		sameTimes := r.IssuedAt == first.IssuedAt && r.ExpiresAt == first.ExpiresAt
		return r.Name != first.Name || r.Size != first.Size || !sameTimes
	})
}

// A claim is the statement of a node that an addition is by an admin.
type claim struct {
	admin    string
	key      envelope.KeyID
	decision string // payload
}

// additions counts the nodes that state each addition to a command.
type additions map[claim]*claimed

type claimed struct {
	api.Addition
	last string // the node that was counted last
}

// add adds the signatures and decisions of one node. It leaves out signatures that do not fit their key, which for
// those on the command takes its payload.
func (m additions) add(row Row, one Merged) {
	for i, s := range row.signatures {
		if !one.Whole || api.VerifySignature(one.Command, s, row.Signed[i].PublicKey) == nil {
			m.count(row.Node, api.Addition{Admin: row.Signed[i].Principal, Signature: s})
		}
	}
	for _, d := range row.Declined {
		decision, err := d.Statement.Decode()
		if err != nil {
			continue
		}
		_, err = readDecision(decision, one.Cluster, one.ID)
		if err == nil && api.VerifySignature(decision, decision.Signatures[0], d.PublicKey) == nil {
			m.count(row.Node, api.Addition{Admin: d.Principal, Signature: decision.Signatures[0], Decision: &decision})
		}
	}
}

// readDecision reads a decision about a command. Without the command's cluster, it accepts the one that the decision names.
func readDecision(decision envelope.Envelope, cluster *[16]byte, id envelope.Identity) (api.Declined, error) {
	if cluster == nil {
		var stated api.Declined
		if err := strict.Decode(decision.Payload, &stated); err != nil {
			return stated, err
		}
		cluster = &stated.Cluster
	}
	return api.ReadDeclined(decision, *cluster, id)
}

// count counts a node for an addition, once.
func (m additions) count(node string, a api.Addition) {
	c := claim{admin: a.Admin, key: a.Signature.KeyID}
	if a.Decision != nil {
		c.decision = string(a.Decision.Payload)
	}
	if m[c] == nil {
		m[c] = &claimed{Addition: a}
	}
	if known := m[c]; known.last != node {
		known.Nodes++
		known.last = node
	}
}

// describe returns a command without its additions.
func describe(rows []Row) (one Merged) {
	var required []int
	for _, row := range rows {
		required = append(required, int(row.Required))
	}
	slices.Sort(required)
	one.Required = required[len(required)/2] // the median, so that a minority of nodes cannot change it
	one.ID = rows[0].Identity
	i := slices.IndexFunc(rows, func(r Row) bool { return r.Parsed != nil })
	if i < 0 {
		one.Name, one.Size = rows[0].Name, int(rows[0].Size)
		one.Issued, one.Expires = time.UnixMilli(rows[0].IssuedAt), time.UnixMilli(rows[0].ExpiresAt)
		return one
	}
	whole := rows[i].Parsed
	header := whole.ThresholdHeader()
	one.Whole = true
	one.Command = envelope.Envelope{PayloadType: whole.Type.PayloadType(), Payload: whole.Payload}
	one.Name, one.Size = whole.Name(), len(whole.Payload)
	one.Issued, one.Expires = time.UnixMilli(header.IssuedAt), time.UnixMilli(header.ExpiresAt)
	one.Cluster = &header.Cluster
	return one
}

// Merged is a command with what all nodes have added to it.
type Merged struct {
	ID              envelope.Identity
	Name            string
	Size, Required  int
	Issued, Expires time.Time
	Signers         []string
	Declined        []Declined

	Whole   bool
	Command envelope.Envelope // empty unless it is whole
	Cluster *[16]byte         // likewise
}

// Declined is a verified decision not to sign.
type Declined struct {
	Principal string // according to the nodes
	api.Declined
}

// Merge merges the rows of one command.
func Merge(rows []Row) Merged {
	one := describe(rows)
	stated := additions{}
	for _, row := range rows {
		stated.add(row, one)
	}
	all := make([]api.Addition, 0, len(stated))
	for _, a := range stated {
		all = append(all, a.Addition)
	}
	now := api.Merge(all)
	for _, d := range now.Declined {
		if read, err := readDecision(*d.Decision, one.Cluster, one.ID); err == nil {
			one.Declined = append(one.Declined, Declined{Principal: d.Admin, Declined: read})
		}
	}
	for _, s := range now.Signed[:min(len(now.Signed), envelope.MaxSignatures-1)] {
		one.Signers = append(one.Signers, s.Admin)
		if one.Whole {
			one.Command.Signatures = append(one.Command.Signatures, s.Signature)
		}
	}
	return one
}

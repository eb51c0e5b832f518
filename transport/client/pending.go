package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/strict"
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

// Listed is a command of an [InboxList]. Unless it is whole, it is only the word of the nodes: Command is empty, and the
// signatures are not verified.
type Listed struct {
	Pending
	ID    envelope.Identity
	Name  string // such as deposit
	Size  int    // of the payload, in bytes
	Whole bool
}

// InboxList is an [Inbox] that lacks the long payloads.
type InboxList struct {
	Reader   string
	MaySign  bool
	Commands []Listed
	Failed   NodeErrors // the nodes that gave no list, or not the payloads of their list

	rows     map[envelope.Identity][]inboxRow
	answered int // nodes
}

// Inbox returns the commands that are whole.
func (l InboxList) Inbox() Inbox {
	in := Inbox{Reader: l.Reader, MaySign: l.MaySign, Failed: l.Failed}
	for _, one := range l.Commands {
		if one.Whole {
			in.Commands = append(in.Commands, one.Pending)
		}
	}
	return in
}

const (
	// shortPayload is the size up to which a payload costs less than a further request for it.
	shortPayload = 1 << 10
	// fetchedAtOnce is the size at which a request for payloads takes no more. A broken connection loses only that request.
	fetchedAtOnce = 512 << 10
	// longestInbox is the number of commands that 64 admins can have posted at a node.
	longestInbox = 6400
)

// Inbox reads the commands that wait for signatures from all nodes and merges them. It computes the id of
// each command from its text, so a node that alters a command only adds another one, without signatures.
func (c *Client) Inbox(ctx context.Context) (Inbox, error) { return c.InboxOf(ctx) }

// InboxOf is [Client.Inbox] for commands of some kinds. Without a kind, it reads all.
func (c *Client) InboxOf(ctx context.Context, kinds ...fsm.Type) (Inbox, error) {
	list, err := c.ListInbox(ctx, kinds...)
	if err == nil {
		list, err = c.FetchListed(ctx, list, func(Listed) bool { return true })
	}
	return list.Inbox(), err
}

// ListInbox is [Client.InboxOf] without the long payloads. It reads such a payload only if the nodes disagree about it.
func (c *Client) ListInbox(ctx context.Context, kinds ...fsm.Type) (InboxList, error) {
	query := url.Values{"max_payload": {strconv.Itoa(shortPayload)}}
	var names []string
	for _, kind := range kinds {
		names = append(names, kind.String())
	}
	if len(names) > 0 {
		query.Set("command", strings.Join(names, ","))
	}
	all := c.requestAll(ctx, getRequest(string(api.GetPending), query), getRequest(string(api.GetPending), nil))
	list := InboxList{rows: map[envelope.Identity][]inboxRow{}, Failed: NodeErrors(nil).with(ctx, all)}
	answered := map[string]bool{}
	for _, t := range all {
		var page api.PendingCommands
		if !t.succeeded() || json.Unmarshal(t.answer.body, &page) != nil || answered[t.answer.by] {
			continue
		}
		answered[t.answer.by] = true
		list.answered++
		list.add(t.node, page, names)
	}
	if list.answered == 0 {
		return list, c.noneAnswered(all, list.Failed)
	}
	return c.fetchPayloads(ctx, list, func(id envelope.Identity) bool { return disagree(list.rows[id]) })
}

// add adds the commands of one node. An older node also sends those that have none of the names.
func (l *InboxList) add(node *endpoint, page api.PendingCommands, names []string) {
	l.Reader = cmp.Or(l.Reader, page.Reader)
	l.MaySign = l.MaySign || page.MaySign
	for _, p := range page.Commands[:min(len(page.Commands), longestInbox)] {
		row, err := inboxRowOf(node, p)
		if err != nil || len(names) > 0 && !slices.Contains(names, row.Name) {
			continue
		}
		if known := l.rows[row.id]; len(known) == 0 || known[len(known)-1].node != node { // a node counts once
			l.rows[row.id] = append(known, row)
		}
	}
}

// FetchListed returns the list with the wanted commands whole. It reads each payload from one node, and verifies its id
// and its signatures. It leaves out a wanted command whose payload no node delivers.
func (c *Client) FetchListed(ctx context.Context, list InboxList, wanted func(Listed) bool) (InboxList, error) {
	ids := map[envelope.Identity]bool{}
	for _, one := range list.Commands {
		ids[one.ID] = !one.Whole && wanted(one)
	}
	return c.fetchPayloads(ctx, list, func(id envelope.Identity) bool { return ids[id] })
}

// fetchPayloads reads the wanted payloads that a list lacks, and merges its commands anew.
func (c *Client) fetchPayloads(ctx context.Context, list InboxList, wanted func(envelope.Identity) bool) (InboxList, error) {
	list.rows = maps.Clone(list.rows)
	list.Failed = slices.Clone(list.Failed)
	list.Commands = nil
	var common, rare []envelope.Identity
	for id, rows := range list.rows {
		switch {
		case hasPayload(rows) || !wanted(id):
		case len(rows) > list.answered/2:
			common = append(common, id)
		default:
			rare = append(rare, id)
		}
	}
	if err := c.fetchParts(ctx, &list, common); err != nil {
		return list, err
	}
	// A node can list commands that do not exist. So a minority delays the others only for a time, and fails alone.
	limited, cancel := context.WithTimeout(ctx, slowNodeGrace)
	defer cancel()
	if err := c.fetchParts(limited, &list, rare); err != nil && ctx.Err() != nil {
		return list, err
	}
	for _, id := range slices.Concat(common, rare) {
		if !hasPayload(list.rows[id]) {
			delete(list.rows, id)
		}
	}
	for _, rows := range list.rows {
		if one, open := c.merge(rows); open {
			list.Commands = append(list.Commands, one)
		}
	}
	slices.SortFunc(list.Commands, func(a, b Listed) int {
		return cmp.Or(a.Expires.Compare(b.Expires), bytes.Compare(a.ID[:], b.ID[:]))
	})
	return list, nil
}

// fetchParts reads payloads in as few requests as it can. It returns the first failure.
func (c *Client) fetchParts(ctx context.Context, list *InboxList, ids []envelope.Identity) (failure error) {
	for len(ids) > 0 {
		var part []envelope.Identity
		part, ids = list.firstPart(ids)
		if err := c.fetchPart(ctx, list, part); failure == nil {
			failure = err
		}
	}
	return failure
}

// firstPart returns the commands for one request, which the same nodes have listed, and the others.
func (l *InboxList) firstPart(ids []envelope.Identity) (part, rest []envelope.Identity) {
	size := 0
	for _, id := range ids {
		sameNodes := slices.EqualFunc(l.rows[id], l.rows[ids[0]], func(a, b inboxRow) bool { return a.node == b.node })
		if sameNodes && len(part) < api.MaxPendingFilter && size < fetchedAtOnce {
			part = append(part, id)
			size += int(l.rows[id][0].Size)
		} else {
			rest = append(rest, id)
		}
	}
	return part, rest
}

// fetchPart reads payloads from the nodes that have listed them. It fails if none of them answers.
func (c *Client) fetchPart(ctx context.Context, list *InboxList, ids []envelope.Identity) error {
	var digits []string
	for _, id := range ids {
		digits = append(digits, id.String())
	}
	var nodes []*endpoint
	for _, row := range list.rows[ids[0]] {
		nodes = append(nodes, row.node)
	}
	if i := slices.Index(nodes, c.order()[0]); i > 0 {
		nodes = slices.Concat(nodes[i:], nodes[:i])
	}
	r := getRequest(string(api.GetPending), url.Values{"id": {strings.Join(digits, ",")}})
	isMissing := func(id envelope.Identity) bool { return !hasPayload(list.rows[id]) }
	won, all := c.raceAt(ctx, nodes, r, func(t attempt) bool {
		list.addPayloads(t, ids)
		return !slices.ContainsFunc(ids, isMissing)
	}, nil)
	if won != nil {
		return nil
	}
	list.Failed = list.Failed.with(ctx, all)
	if slices.ContainsFunc(all, attempt.succeeded) { // the commands have taken effect since
		return nil
	}
	return c.noneAnswered(all, list.Failed)
}

// addPayloads takes the requested payloads from an answer.
func (l *InboxList) addPayloads(t attempt, requested []envelope.Identity) {
	var page api.PendingCommands
	if !t.succeeded() || json.Unmarshal(t.answer.body, &page) != nil {
		return
	}
	for _, p := range page.Commands {
		if row, err := inboxRowOf(t.node, p); err == nil && row.command != nil && slices.Contains(requested, row.id) {
			l.rows[row.id] = slices.Clone(l.rows[row.id])
			l.rows[row.id][0].command = row.command
		}
	}
}

// An inboxRow is a command as one node has listed it.
type inboxRow struct {
	api.PendingCommand
	node       *endpoint
	id         envelope.Identity
	signatures []envelope.Signature // as in Signed
	command    *fsm.Command         // nil without the payload
}

// inboxRowOf decodes a row. A payload overrules the node's word about it.
func inboxRowOf(node *endpoint, p api.PendingCommand) (inboxRow, error) {
	e, err := p.Command()
	if err != nil {
		return inboxRow{}, err
	}
	row := inboxRow{PendingCommand: p, node: node, signatures: e.Signatures}
	if p.Payload == "" {
		if !slices.Contains(commandNames(), p.Name) {
			return row, errors.New("the command is not known")
		}
		return row, envelope.ParseHex(row.id[:], p.ID)
	}
	if row.command, err = command.Parse(e); err != nil {
		return row, err
	}
	if row.command.ThresholdHeader() == nil {
		return row, errors.New("the command takes one signature")
	}
	row.id = e.Identity()
	row.Name = row.command.Name()
	return row, nil
}

var commandNames = sync.OnceValue(fsm.CommandNames)

func hasPayload(rows []inboxRow) bool {
	return slices.ContainsFunc(rows, func(r inboxRow) bool { return r.command != nil })
}

// disagree reports whether nodes describe one payload differently.
func disagree(rows []inboxRow) bool {
	first := rows[0]
	return slices.ContainsFunc(rows, func(r inboxRow) bool {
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
	last *endpoint // the node that was counted last
}

// add adds the signatures and decisions of one node. It leaves out signatures that do not fit their key, which for
// those on the command takes its payload.
func (m additions) add(row inboxRow, one Listed, cluster *[16]byte) {
	for i, s := range row.signatures {
		if !one.Whole || api.VerifySignature(one.Command, s, row.Signed[i].PublicKey) == nil {
			m.count(row.node, api.Addition{Admin: row.Signed[i].Principal, Signature: s})
		}
	}
	for _, d := range row.Declined {
		decision, err := d.Statement.Decode()
		if err != nil {
			continue
		}
		_, err = readDecision(decision, cluster, one.ID)
		if err == nil && api.VerifySignature(decision, decision.Signatures[0], d.PublicKey) == nil {
			m.count(row.node, api.Addition{Admin: d.Principal, Signature: decision.Signatures[0], Decision: &decision})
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
func (m additions) count(node *endpoint, a api.Addition) {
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

// describe returns a command without its additions, and its cluster if it is whole.
func describe(rows []inboxRow) (one Listed, cluster *[16]byte) {
	var required []int
	for _, row := range rows {
		required = append(required, int(row.Required))
	}
	slices.Sort(required)
	one.Required = required[len(required)/2] // the median, so that a minority of nodes cannot change it
	one.ID = rows[0].id
	i := slices.IndexFunc(rows, func(r inboxRow) bool { return r.command != nil })
	if i < 0 {
		one.Name, one.Size = rows[0].Name, int(rows[0].Size)
		one.Issued, one.Expires = time.UnixMilli(rows[0].IssuedAt), time.UnixMilli(rows[0].ExpiresAt)
		return one, nil
	}
	whole := rows[i].command
	header := whole.ThresholdHeader()
	one.Whole = true
	one.Command = envelope.Envelope{PayloadType: whole.Type.PayloadType(), Payload: whole.Payload}
	one.Name, one.Size = whole.Name(), len(whole.Payload)
	one.Issued, one.Expires = time.UnixMilli(header.IssuedAt), time.UnixMilli(header.ExpiresAt)
	return one, &header.Cluster
}

// merge returns a command with what all nodes have added to it. It is closed if it has expired, or if everybody who
// signed has declined it since.
func (c *Client) merge(rows []inboxRow) (one Listed, open bool) {
	one, cluster := describe(rows)
	if g := c.config.Genesis; g != nil && one.Whole && *cluster != g.Cluster {
		return one, false
	}
	stated := additions{}
	for _, row := range rows {
		stated.add(row, one, cluster)
	}
	all := make([]api.Addition, 0, len(stated))
	for _, a := range stated {
		all = append(all, a.Addition)
	}
	now := api.Merge(all)
	for _, d := range now.Declined {
		if read, err := readDecision(*d.Decision, cluster, one.ID); err == nil {
			one.Declined = append(one.Declined, Declined{Principal: d.Admin, Declined: read})
		}
	}
	for _, s := range now.Signed[:min(len(now.Signed), envelope.MaxSignatures-1)] {
		one.Signers = append(one.Signers, s.Admin)
		if one.Whole {
			one.Command.Signatures = append(one.Command.Signatures, s.Signature)
		}
	}
	return one, len(one.Signers) > 0 && one.Expires.After(c.Now())
}

package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/readonce"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/inboxrow"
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

	rows  map[envelope.Identity][]inboxrow.Row
	nodes map[string]*endpoint // that have answered, by URL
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
	all := c.readAll(ctx, getRequest(string(api.GetPending), query), getRequest(string(api.GetPending), nil))
	list := InboxList{rows: map[envelope.Identity][]inboxrow.Row{}, nodes: map[string]*endpoint{}, Failed: NodeErrors(nil).with(ctx, all)}
	answered := map[string]bool{}
	for _, t := range all {
		var page api.PendingCommands
		if !t.succeeded() || json.Unmarshal(t.answer.body, &page) != nil || answered[t.answer.by] {
			continue
		}
		answered[t.answer.by] = true
		list.nodes[t.node.base] = t.node
		list.add(t.node, page, names)
	}
	if len(list.nodes) == 0 {
		return list, c.noneAnswered(all, list.Failed)
	}
	return c.fetchPayloads(ctx, list, func(id envelope.Identity) bool { return inboxrow.Disagree(list.rows[id]) })
}

// add adds the commands of one node. An older node also sends those that have none of the names.
func (l *InboxList) add(node *endpoint, page api.PendingCommands, names []string) {
	l.Reader = cmp.Or(l.Reader, page.Reader)
	l.MaySign = l.MaySign || page.MaySign
	for _, p := range page.Commands[:min(len(page.Commands), longestInbox)] {
		row, err := inboxrow.Of(node.base, p)
		if err != nil || len(names) > 0 && !slices.Contains(names, row.Name) {
			continue
		}
		if known := l.rows[row.Identity]; len(known) == 0 || known[len(known)-1].Node != node.base { // a node counts once
			l.rows[row.Identity] = append(known, row)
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
		case inboxrow.HasPayload(rows) || !wanted(id):
		case len(rows) > len(list.nodes)/2:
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
		if !inboxrow.HasPayload(list.rows[id]) {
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
	slices.SortFunc(ids, func(a, b envelope.Identity) int { return bytes.Compare(a[:], b[:]) })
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
		sameNodes := slices.EqualFunc(l.rows[id], l.rows[ids[0]], func(a, b inboxrow.Row) bool { return a.Node == b.Node })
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
		nodes = append(nodes, list.nodes[row.Node])
	}
	if i := slices.Index(nodes, c.order()[0]); i > 0 {
		nodes = slices.Concat(nodes[i:], nodes[:i])
	}
	r := getRequest(string(api.GetPending), url.Values{"id": {strings.Join(digits, ",")}})
	all := readonce.Do(ctx, c.keyOf("listing", r), func() ([]attempt, bool) {
		missing := slices.Clone(ids)
		won, all := c.raceAt(ctx, nodes, r, func(t attempt) bool {
			delivered := payloadsIn(t)
			missing = slices.DeleteFunc(missing, func(id envelope.Identity) bool { return delivered[id] != nil })
			return len(missing) == 0
		}, nil)
		return all, won != nil
	})
	for _, t := range all {
		list.addPayloads(payloadsIn(t))
	}
	if !slices.ContainsFunc(ids, func(id envelope.Identity) bool { return !inboxrow.HasPayload(list.rows[id]) }) {
		return nil
	}
	list.Failed = list.Failed.with(ctx, all)
	if slices.ContainsFunc(all, attempt.succeeded) { // the commands have taken effect since
		return nil
	}
	return c.noneAnswered(all, list.Failed)
}

// payloadsIn returns the commands whose payloads an answer has.
func payloadsIn(t attempt) map[envelope.Identity]*fsm.Command {
	var page api.PendingCommands
	if !t.succeeded() || json.Unmarshal(t.answer.body, &page) != nil {
		return nil
	}
	commands := map[envelope.Identity]*fsm.Command{}
	for _, p := range page.Commands {
		if row, err := inboxrow.Of(t.node.base, p); err == nil && row.Parsed != nil {
			commands[row.Identity] = row.Parsed
		}
	}
	return commands
}

func (l *InboxList) addPayloads(commands map[envelope.Identity]*fsm.Command) {
	for id, whole := range commands {
		if rows := slices.Clone(l.rows[id]); len(rows) > 0 {
			rows[0].Parsed = whole
			l.rows[id] = rows
		}
	}
}

// merge returns a command with what all nodes have added to it. It is closed if it has expired, or if everybody who
// signed has declined it since.
func (c *Client) merge(rows []inboxrow.Row) (one Listed, open bool) {
	m := inboxrow.Merge(rows)
	if g := c.config.Genesis; g != nil && m.Whole && *m.Cluster != g.Cluster {
		return one, false
	}
	one = Listed{ID: m.ID, Name: m.Name, Size: m.Size, Whole: m.Whole}
	one.Pending = Pending{Command: m.Command, Signers: m.Signers, Required: m.Required, Issued: m.Issued, Expires: m.Expires}
	for _, d := range m.Declined {
		one.Declined = append(one.Declined, Declined(d))
	}
	return one, len(one.Signers) > 0 && one.Expires.After(c.Now())
}

package review

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// A Lookup finds the posted commands of objects, and their deadlines. It runs in the client, since each node has only
// its own inbox.
type Lookup struct {
	Node    *client.Client
	Genesis *genesis.Signed // may be nil
}

// Found describes the posted commands of some objects. It is zero for a reader who may not read the inboxes.
type Found struct {
	Lines []string // about the commands, and about inboxes that could not be read
	Waits bool     // there is such a command
	None  bool     // all nodes have responded, and none has such a command
}

// shownPending is the number of posted commands that a status describes.
const shownPending = 5

// On describes the posted commands that belong to any of the objects.
func (l Lookup) On(ctx context.Context, objects ...string) Found {
	if len(objects) == 0 {
		return Found{None: true}
	}
	objects = words.Each(objects, canonical)
	ofMeter := slices.ContainsFunc(objects, func(o string) bool { return strings.HasPrefix(o, kindMeter+"/") })
	list, err := l.Node.ListInbox(ctx)
	if err == nil {
		list, err = l.Node.FetchListed(ctx, list, func(one client.Listed) bool { return ofMeter || !ListsMeters(one) })
	}
	if client.IsCode(err, string(fsm.NotFound)) || isForbidden(err) {
		return Found{}
	}
	if err != nil {
		return Found{Lines: []string{PostedUnknown(err)}}
	}
	own := slices.DeleteFunc(list.Commands, func(one client.Listed) bool {
		parsed, err := command.Parse(one.Command)
		return err != nil || !slices.ContainsFunc(ObjectsOf(parsed), func(o string) bool { return slices.Contains(objects, o) })
	})
	lines := l.Describe(ctx, list, own)
	if len(list.Failed) > 0 {
		lines = append(lines, "Not all nodes have responded, so a posted command may be missing: tallyvault command pending")
	}
	return Found{Lines: lines, Waits: len(own) > 0, None: len(lines) == 0}
}

func isForbidden(err error) bool {
	refused, is := errors.AsType[*client.Refused](err)
	return is && (refused.Status == http.StatusForbidden || refused.Status == http.StatusUnauthorized)
}

// ListsMeters reports whether a command is a list of meters. Such batches can take megabytes, so overviews skip them.
func ListsMeters(one client.Listed) bool {
	return one.Name == fsm.TypeRegisterMeters.String() || one.Name == fsm.TypeSetMeters.String()
}

// Describe returns a line for each of the first commands, with its deadline and the next step of the inbox's reader.
func (l Lookup) Describe(ctx context.Context, inbox client.InboxList, commands []client.Listed) (lines []string) {
	for i, one := range commands {
		if i == shownPending {
			return append(lines, fmt.Sprintf("And %d more: tallyvault command pending", len(commands)-i))
		}
		id := ShortIdentity(one.ID)
		next := "tallyvault command show " + phrase.Quote(id)
		deadline := l.Deadline(ctx, one.Pending)
		if !one.Whole && one.Name == fsm.TypeResolve.String() { // only the payload names the disputes
			deadline.Unknown = true
		}
		if inbox.MaySign && MayApprove(one.Pending, inbox.Reader) && !deadline.Passed() {
			next = "tallyvault command approve " + phrase.Quote(id)
		}
		lines = append(lines, fmt.Sprintf("%s %s is posted. %s %s Next: %s", one.Name, id, Signatures(one.Pending), deadline, next))
	}
	return lines
}

// MayApprove reports whether a command waits for an admin: for a signature, or to be submitted.
func MayApprove(p client.Pending, admin string) bool {
	return !p.DeclinedBy(admin) && (p.Missing() == 0 || p.WaitsFor(admin))
}

// Signatures returns a sentence about the signatures that a command has and lacks.
func Signatures(p client.Pending) string {
	if p.Missing() == 0 {
		return "Signed by " + signersOf(p) + "; has all signatures."
	}
	return "Signed by " + signersOf(p) + "; waits for " + phrase.Count(uint64(p.Missing()), "more admin") + "."
}

func signersOf(p client.Pending) string { return words.Line(strings.Join(p.Signers, ", ")) }

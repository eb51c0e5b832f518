package inbox

import (
	"cmp"
	"crypto/rand"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/dryrun"
	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/internal/storagefault"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Limits for the commands that one admin has posted at this node.
const (
	MaxCommands = 100
	RoomBytes   = 4 << 20 // enough for a list of 10,000 meters
	// MaxBytes is the limit of older nodes, so it is safe with all. This node enforces [RoomBytes].
	MaxBytes = 1 << 20
)

// Inbox keeps commands on the disk of one node. It is safe for concurrent use.
type Inbox struct {
	dir     string
	storage *storagefault.Set

	mu    sync.Mutex
	items map[fsm.Identity]*item
}

// DirName is the name of the inbox in the directory of a node.
const DirName = "inbox"

// CheckVersions returns an error if a newer release wrote a file of the inbox in dir. It changes nothing.
func CheckVersions(dir string) error {
	return format.CheckDir(dir, format.Files{Pattern: "*" + suffix, Check: format.JSON(format.First)})
}

// Open reads the inbox in a directory, and creates the directory if necessary. It leaves out damaged
// files: the other nodes have the same commands. It refuses files of a newer release.
func Open(dir string, log *slog.Logger) (*Inbox, error) {
	return OpenReporting(dir, log, storagefault.New(log))
}

// OpenReporting is [Open] for a node. It reports damaged files and errors of the disk to the node's set, which repeats
// the reads and the writes.
func OpenReporting(dir string, log *slog.Logger, storage *storagefault.Set) (*Inbox, error) {
	return open(dir, log, storage, dryrun.Disk{})
}

// Inspect reads an inbox as [Open] does, but changes nothing.
func Inspect(dir string, log *slog.Logger) error {
	_, err := open(dir, log, nil, dryrun.Disk{Dry: true})
	return err
}

func open(dir string, log *slog.Logger, storage *storagefault.Set, disk dryrun.Disk) (*Inbox, error) {
	if err := CheckVersions(dir); err != nil {
		return nil, err
	}
	if err := disk.MkdirAll(dir); err != nil {
		return nil, err
	}
	files, err := filepath.Glob(filepath.Join(dir, "*"+suffix))
	if err != nil {
		return nil, err
	}
	b := &Inbox{dir: dir, storage: storage, items: map[fsm.Identity]*item{}}
	for _, path := range files {
		if err := b.load(path); err != nil {
			log.Warn("left out a damaged file with a command that waits for signatures", "file", path, "error", err)
			repeat := func() error { return b.load(path) }
			storage.Report(storagefault.Operation{Part: storagefault.Inbox, Name: path, Repeat: repeat}, err)
		}
	}
	return b, nil
}

// load reads the file of a command, unless somebody has removed it.
func (b *Inbox) load(path string) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	i, err := readItem(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if _, known := b.items[i.command.Identity()]; !known {
		b.items[i.command.Identity()] = i
	}
	return nil
}

// A Filter selects commands of an inbox. Its zero value selects all, with their payloads.
type Filter struct {
	Names      []string // of commands, such as deposit
	IDs        []string // whole ids, or their first digits
	MaxPayload int      // if not 0, the size above which a payload is left out
}

func (f Filter) selects(c *fsm.Command) bool {
	if len(f.Names) > 0 && !slices.Contains(f.Names, c.Name()) {
		return false
	}
	id := c.Identity().String()
	return len(f.IDs) == 0 || slices.ContainsFunc(f.IDs, func(digits string) bool { return strings.HasPrefix(id, digits) })
}

// List returns the commands that are still open in a state, the oldest first.
func (b *Inbox) List(v *fsm.View) []api.PendingCommand { return b.Select(v, Filter{}) }

// Select is [Inbox.List] with a filter.
func (b *Inbox) Select(v *fsm.View, f Filter) []api.PendingCommand {
	b.mu.Lock()
	defer b.mu.Unlock()
	list := []api.PendingCommand{}
	for _, i := range b.open(v) {
		if f.selects(i.command) {
			list = append(list, i.standing(v, f.MaxPayload == 0 || len(i.command.Payload) <= f.MaxPayload))
		}
	}
	return list
}

// Unsigned returns a command of the inbox without its signatures. The caller must not change the payload.
func (b *Inbox) Unsigned(id fsm.Identity) (e envelope.Envelope, found bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	i, found := b.items[id]
	if !found {
		return e, false
	}
	return envelope.Envelope{PayloadType: i.command.Type.PayloadType(), Payload: i.command.Payload}, true
}

// Post adds a command, or signatures and decisions to a command that is there already. It leaves out
// those that do not count, and refuses a command without any signature that does. The command counts
// towards the limit of the admin named poster.
func (b *Inbox) Post(v *fsm.View, poster string, e envelope.Envelope, declined []envelope.Envelope) (api.PendingCommand, error) {
	command, refusal := fsm.FromEnvelope(e)
	if refusal != nil {
		return api.PendingCommand{}, refusal
	}
	fsm.VerifyCommands(rand.Reader, v.Keys(), []*fsm.Command{command})
	approvals, refusal := v.Approvals(command)
	if refusal != nil {
		return api.PendingCommand{}, refusal
	}
	if !slices.ContainsFunc(approvals, func(a fsm.Approval) bool { return a.Refusal == nil }) {
		return api.PendingCommand{}, approvals[0].Refusal
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	old, known := b.items[command.Identity()]
	if !known {
		old = &item{poster: poster, postedAt: v.Now()}
	}
	merged, refusal := old.with(v, e, approvals, declined)
	if refusal == nil && !known {
		refusal = b.makeRoom(v, merged)
	}
	if refusal != nil {
		return api.PendingCommand{}, refusal
	}
	fsm.VerifyCommands(rand.Reader, v.Keys(), []*fsm.Command{merged.command})
	now := merged.standing(v, true)
	hasDeclined := slices.ContainsFunc(now.Declined, func(d api.Decline) bool { return d.Principal == poster })
	if hasDeclined && slices.ContainsFunc(approvals, func(a fsm.Approval) bool { return a.Principal == poster }) && len(declined) == 0 {
		return api.PendingCommand{}, &fsm.Refusal{Code: fsm.InvalidTransition, Fields: []fsm.Field{{Name: "reason", Value: fsm.ReasonDeclined}}}
	}
	if !merged.equal(old) {
		if err := b.write(merged); err != nil {
			return api.PendingCommand{}, err
		}
		b.items[command.Identity()] = merged
	}
	return now, nil
}

// open removes the commands that have taken effect or expired, and returns the others, the oldest
// first. It leaves out those that are newer than the state of a node that is still starting. The caller
// holds mu.
func (b *Inbox) open(v *fsm.View) []*item {
	var open []*item
	for id, i := range b.items {
		fsm.VerifyCommands(rand.Reader, v.Keys(), []*fsm.Command{i.command})
		switch _, refusal := v.Approvals(i.command); {
		case refusal == nil:
			open = append(open, i)
		case refusal.Code != fsm.TimestampSkew:
			b.remove(id)
		}
	}
	slices.SortFunc(open, func(x, y *item) int {
		return cmp.Or(cmp.Compare(x.postedAt, y.postedAt), cmp.Compare(x.command.Identity().String(), y.command.Identity().String()))
	})
	return open
}

// remove forgets a command. If its file stays, the next start removes it. The caller holds mu.
func (b *Inbox) remove(id fsm.Identity) {
	delete(b.items, id)
	repeat := func() error {
		b.mu.Lock()
		defer b.mu.Unlock()
		return b.restore(id)
	}
	b.storage.Report(storagefault.Operation{Part: storagefault.Inbox, Name: id.String(), Repeat: repeat}, b.restore(id))
}

// write saves an item. If that fails, its poster gets the error, so a repetition only tries the write and takes it back.
// The caller holds mu.
func (b *Inbox) write(i *item) error {
	id := i.command.Identity()
	repeat := func() error {
		b.mu.Lock()
		defer b.mu.Unlock()
		if _, kept := b.items[id]; !kept {
			if err := i.write(b.dir); err != nil {
				return err
			}
		}
		return b.restore(id)
	}
	err := i.write(b.dir)
	b.storage.Report(storagefault.Operation{Part: storagefault.Inbox, Name: id.String(), Repeat: repeat}, err)
	return err
}

// restore makes the file of a command agree with the memory. The caller holds mu.
func (b *Inbox) restore(id fsm.Identity) error {
	if i, kept := b.items[id]; kept {
		return i.write(b.dir)
	}
	if err := os.Remove(fileOf(b.dir, id)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// makeRoom refuses a new command if its poster has too many. Before that, it removes the commands that are
// no longer open, and those of hers that everybody has taken back. Finding them takes a pass over every
// payload, so it is left until the room is needed. The caller holds mu.
func (b *Inbox) makeRoom(v *fsm.View, added *item) *fsm.Refusal {
	if fits(added, slices.Collect(maps.Values(b.items))) {
		return nil
	}
	for open := b.open(v); !fits(added, open); {
		n := slices.IndexFunc(open, func(i *item) bool {
			return i.poster == added.poster && len(api.Merge(i.additions(v)).Signed) == 0
		})
		if n < 0 {
			return &fsm.Refusal{Code: fsm.LimitExceeded, Fields: []fsm.Field{
				{Name: "reason", Value: fsm.ReasonInboxFull},
				{Name: "max", Value: strconv.Itoa(MaxCommands)},
				{Name: "max_bytes", Value: strconv.Itoa(RoomBytes)},
			}}
		}
		b.remove(open[n].command.Identity())
		open = slices.Delete(open, n, n+1)
	}
	return nil
}

// fits reports whether the poster of a new command stays within her limits.
func fits(added *item, kept []*item) bool {
	count, bytes := 1, added.size()
	for _, i := range kept {
		if i.poster == added.poster {
			count, bytes = count+1, bytes+i.size()
		}
	}
	return count <= MaxCommands && bytes <= RoomBytes
}

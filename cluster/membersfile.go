package cluster

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"

	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/tallyvault/tallyvault/cluster/cosign"
	"github.com/tallyvault/tallyvault/cluster/logstore"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/limited"
)

// membersFile is the content of members.json, and the member list that peers receive.
type membersFile struct {
	Entry    uint64       `json:"entry,string"`
	Members  []fsm.Member `json:"members"`
	Changes  []fsm.Change `json:"changes,omitempty"`
	FromPeer bool         `json:"told,omitempty"` // only on disk: see memberList
}

// checkedMembersFile is a membersFile on disk, with the SHA-256 of its JSON. A flipped
// bit must not change the committee, or keep the node from accepting a newer list.
type checkedMembersFile struct {
	membersFile
	Sum string `json:"sum"`
}

func (f membersFile) encode() ([]byte, error) {
	data, err := json.Marshal(f)
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256(data)
	data, err = json.MarshalIndent(checkedMembersFile{f, hex.EncodeToString(sum[:])}, "", "  ")
	return append(data, '\n'), err
}

// parseMembersFile accepts exactly the output of encode, also of another release, whose nodes may have
// more or fewer properties. So it verifies the text of the file, and does not encode the list again.
func parseMembersFile(data []byte) (membersFile, error) {
	var file checkedMembersFile
	if err := json.Unmarshal(data, &file); err != nil {
		return membersFile{}, err
	}
	var compact, again bytes.Buffer
	err := errors.Join(json.Compact(&compact, data), json.Indent(&again, compact.Bytes(), "", "  "))
	again.WriteByte('\n')
	list, found := bytes.CutSuffix(compact.Bytes(), []byte(`,"sum":"`+file.Sum+`"}`))
	sum := sha256.Sum256(append(bytes.Clone(list), '}'))
	if err != nil || !found || hex.EncodeToString(sum[:]) != file.Sum || !bytes.Equal(again.Bytes(), data) {
		return membersFile{}, errors.Join(errors.New("its checksum is wrong"), err)
	}
	return file.membersFile, nil
}

// readMembersFile reads the file from an earlier run.
func readMembersFile(path string) (membersFile, error) {
	data, err := limited.ReadSmall(path)
	if err != nil {
		return membersFile{}, fmt.Errorf("read the member list: %w", err)
	}
	file, err := parseMembersFile(data)
	if err != nil {
		return membersFile{}, fmt.Errorf("%s is corrupt: %w; %s", path, err, replaceAdvice)
	}
	return file, nil
}

// SavedMembers returns the active and joining members according to a data directory, even one that cannot be opened.
func SavedMembers(dir string) ([]genesis.Node, error) {
	file, err := readMembersFile(dataDir(dir).members())
	if err != nil {
		return nil, err
	}
	return (&memberList{members: file.Members}).current(), nil
}

// openMemberList begins with the file from an earlier run. Without one the members are those of
// genesis.
func openMemberList(path string, self genesis.Node, g *genesis.Signed, join *Join) (*memberList, error) {
	r := &memberList{self: self.Name, path: path, genesis: g}
	if join != nil {
		r.contacts = append([]genesis.Node{self}, join.Peers...)
	}
	file, err := readMembersFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		for seat, n := range g.Nodes {
			r.members = append(r.members, fsm.Member{Seat: uint8(seat), Node: n, Until: fsm.NoEnd})
		}
		return r, nil
	}
	if err != nil {
		return nil, err
	}
	r.entry, r.members, r.changes, r.fromPeer = file.Entry, file.Members, file.Changes, file.FromPeer
	return r, nil
}

// errNotAdmittedYet is the reason why a joining node cannot take the members from its own state.
var errNotAdmittedYet = errors.New("the node's own state is from before its admission, so its peers must send the list again")

// restoreMembers makes a missing member list again from the node's own state. The node needs the list to verify its
// checkpoint and to find a leader, and Raft replays the log only after that.
//
// A failure does not refuse the start, because the genesis or the peers may be enough. It becomes the list's field lost.
func (n *Node) restoreMembers() error {
	if _, err := os.Stat(n.dir.members()); n.fresh || !errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var view *fsm.View
	view, n.members.lost = n.lastAppliedState()
	if view == nil {
		return nil
	}
	if _, known := memberNamed(view.Members(), n.self.Name); !known {
		n.members.lost = errNotAdmittedYet
		return nil
	}
	if err := n.members.adoptState(view); err != nil {
		return err
	}
	if n.members.file().Entry > 0 {
		n.config.Logger.Warn("making the missing member list again from the node's own state", "file", n.dir.members())
	}
	return nil
}

// lastAppliedState replays the snapshot and Raft's log without changing a file. It returns the newest state that is
// surely committed, or nil if Raft has never run on the node.
func (n *Node) lastAppliedState() (view *fsm.View, err error) {
	log, err := logstore.Open(logstore.Config{Path: n.dir.raftLog(), DryRun: true, OnFailure: func(error) {}})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, log.Close()) }()
	if _, err := log.GetUint64(raftTerm); errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return nil, nil
	}
	j, err := n.openJournal(true)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, j.Close()) }()
	host := &committedStateHost{leaves: j.Size()}
	r, err := newReplica(n.config.Genesis, j, n.disk, n.verifier, host)
	if err != nil {
		return nil, err
	}
	defer r.digests.wait()
	host.view = r.view.Load()
	store, err := (&Survivor{dir: n.dir, log: log}).openSnapshots(r)
	if err != nil {
		return nil, err
	}
	if err := store.replay(func(uint64, uint64) error { return host.failure }); err != nil {
		return nil, err
	}
	return host.view, nil
}

// A committedStateHost keeps the newest state of a replay that is surely committed: that of a snapshot, or of an entry
// whose leaves the journal had before. A leader may still replace the later entries.
type committedStateHost struct {
	survivorHost
	leaves uint64 // of the journal before the replay
	view   *fsm.View
}

func (h *committedStateHost) stateReplaced(view *fsm.View) error {
	h.view = view
	return nil
}

func (h *committedStateHost) entryApplied(a *appliedEntry) {
	if len(a.result.Leaves) > 0 && a.view.TreeSize() <= h.leaves {
		h.view = a.view
	}
}

// openPublication reads the newest published checkpoint. If the list of its cosigners is lost, the error names that file.
func (n *Node) openPublication() (*cosign.Publication, error) {
	published, err := cosign.OpenPublication(n.dir.checkpoint(), n.members.policyAt)
	switch lost := n.members.lost; {
	case errors.Is(lost, logstore.ErrLocked) && (err != nil || published.Newest().Size > 0): // only in a dry run
		return nil, fmt.Errorf("%s is missing while the node runs: restart the node, and it makes the file again", n.dir.members())
	case err == nil || lost == nil:
		return published, err
	case errors.Is(lost, errNotAdmittedYet):
		return nil, fmt.Errorf("%s is missing, and %w. Without it the node cannot verify %s: remove that file too, and start the node",
			n.dir.members(), lost, n.dir.checkpoint())
	default:
		return nil, fmt.Errorf("%s is missing, and the node cannot make it again: %w", n.dir.members(), lost)
	}
}

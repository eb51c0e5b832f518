package cluster

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"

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

// openMemberList reads the file from an earlier run. Without one the members are those of
// genesis.
func openMemberList(path string, self genesis.Node, g *genesis.Signed, join *Join) (*memberList, error) {
	r := &memberList{self: self.Name, path: path, genesis: g}
	if join != nil {
		r.contacts = append([]genesis.Node{self}, join.Peers...)
	}
	data, err := limited.ReadSmall(path)
	if errors.Is(err, fs.ErrNotExist) {
		for seat, n := range g.Nodes {
			r.members = append(r.members, fsm.Member{Seat: uint8(seat), Node: n, Until: fsm.NoEnd})
		}
		return r, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the member list: %w", err)
	}
	file, err := parseMembersFile(data)
	if err != nil {
		return nil, fmt.Errorf("%s is damaged: %w; %s", path, err, replaceAdvice)
	}
	r.entry, r.members, r.changes, r.fromPeer = file.Entry, file.Members, file.Changes, file.FromPeer
	return r, nil
}

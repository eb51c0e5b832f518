package cluster

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/tallyvault/tallyvault/fsm"
)

// After an update, a node reads the list that the other release wrote.
func TestMembersOfAnotherRelease(t *testing.T) {
	whole, err := membersFile{Entry: 7, Members: newCommittee(t).memberList().members}.encode()
	if err != nil {
		t.Fatal(err)
	}
	if bytes.Contains(whole, []byte("display_name")) {
		t.Errorf("releases without display names cannot read this:\n%s", whole)
	}
	var compact, text bytes.Buffer
	if err := json.Compact(&compact, whole); err != nil {
		t.Fatal(err)
	}
	list, _, _ := strings.Cut(compact.String(), `,"sum":`)
	list = strings.Replace(list, `"name":`, `"colour":"red","name":`, 1)
	sum := sha256.Sum256([]byte(list + "}"))
	if err := json.Indent(&text, fmt.Appendf(nil, `%s,"sum":"%x"}`, list, sum), "", "  "); err != nil {
		t.Fatal(err)
	}
	if got, err := parseMembersFile(append(text.Bytes(), '\n')); err != nil || got.Entry != 7 || len(got.Members) != 3 {
		t.Errorf("%+v, %v", got, err)
	}
}

// A member list with all seats taken, by nodes with the longest names and addresses that
// genesis allows, still fits into an answer to a peer.
func TestAllSeatsAreTold(t *testing.T) {
	c := newCommittee(t)
	r := c.memberList()
	r.entry, r.members = 1<<60, nil
	for seat := range fsm.MaxSeats {
		m := fsm.Member{Seat: uint8(seat), Node: c.genesis.Nodes[0], Until: fsm.NoEnd}
		m.Name = fmt.Sprintf("%s%03d", strings.Repeat("n", 61), seat)
		// JSON needs the most room, six bytes, for this character.
		m.PeerAddress, m.APIAddress = strings.Repeat("&", 256), strings.Repeat("&", 256)
		m.NodeKey, m.CosignerKey, m.SealingKey, m.RecoveryKey = [32]byte(bytes.Repeat([]byte{255}, 32)), [32]byte(bytes.Repeat([]byte{254}, 32)), [32]byte(bytes.Repeat([]byte{253}, 32)), [32]byte(bytes.Repeat([]byte{252}, 32))
		r.members = append(r.members, m)
	}
	n := &Node{members: r}
	told := &peerClient{&http.Client{Transport: roundTrip(func(q *http.Request) (*http.Response, error) {
		out := httptest.NewRecorder()
		err := n.serveMembers(out, q)
		return out.Result(), err
	})}}
	got, err := told.members(t.Context(), "peer")
	if err != nil || !slices.Equal(got.Members, r.members) {
		t.Fatalf("%d members of %d: %v", len(got.Members), fsm.MaxSeats, err)
	}
}

// A dishonest member sends a joining node a false member list with a high entry number.
// The node uses the list only until its own state contains the members, and verifies no
// checkpoint before.
func TestToldMembersGiveWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3).startAll()
		leader := c.leader()
		before := c.members[leader].View()
		fresh, cmd := c.addReplacement(c.name(c.other(leader)))
		c.must(leader, cmd)
		c.awaitStanding(leader, c.name(fresh), fsm.Joining)
		after := c.members[leader].View()
		c.awaitFinal(leader, 1)
		note := c.members[leader].Checkpoint()

		self, err := c.joins[fresh].Node.Open()
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(t.TempDir(), "members.json")
		open := func() *memberList {
			r, err := openMemberList(path, self, c.genesis, c.joins[fresh])
			if err != nil {
				t.Fatal(err)
			}
			return r
		}
		r := open()
		lie := after.Members()
		for i := range lie {
			lie[i].SealedLogKey = nil // never sent to peers
			if lie[i].Name != self.Name {
				lie[i].NodeKey[0] ^= 1
				lie[i].CosignerKey[0] ^= 1
			}
		}
		if err := r.adoptFromPeer(membersFile{Entry: math.MaxUint64, Members: slices.Clone(lie)}); err != nil {
			t.Fatal(err)
		}
		for range 2 { // the second time from the file, and with a state from before the node joined
			if !slices.Equal(r.all(), lie) {
				t.Fatal("the peer's list is missing")
			}
			if _, err := (&finality{members: r}).verifyNote(note); !errors.Is(err, errMembersUnconfirmed) {
				t.Errorf("a checkpoint was verified with an unconfirmed member list: %v", err)
			}
			r = open()
			if err := r.adoptState(before); err != nil {
				t.Fatal(err)
			}
		}
		if err := r.adoptState(after); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			for _, m := range after.Members() {
				if got, _ := memberNamed(r.all(), m.Name); got.NodeKey != m.NodeKey || got.CosignerKey != m.CosignerKey {
					t.Errorf("%s still has the key from the peer's list", m.Name)
				}
			}
			if _, err := (&finality{members: r}).verifyNote(note); err != nil {
				t.Errorf("a checkpoint of the committee: %v", err)
			}
			r = open()
		}
		if err := r.adoptState(before); err != nil || len(r.all()) != len(after.Members()) {
			t.Errorf("a state of before takes its place: %v", err)
		}
	})
}

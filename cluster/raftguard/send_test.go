package raftguard

import (
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/internal/transfer"
)

// A muteLink leads to a member that reads everything and never answers.
type muteLink struct{ closed chan struct{} }

func (l muteLink) Addr() net.Addr { return &net.TCPAddr{} }

func (l muteLink) Accept() (net.Conn, error) {
	<-l.closed
	return nil, net.ErrClosed
}

func (l muteLink) Close() error {
	close(l.closed)
	return nil
}

func (l muteLink) Dial(raft.ServerAddress, time.Duration) (net.Conn, error) {
	pass(3 * time.Second)
	here, there := net.Pipe()
	go func() { _, _ = io.Copy(io.Discard, there) }()
	return here, nil
}

// A slowFile is an empty snapshot that takes that long to read.
type slowFile time.Duration

func (f slowFile) Read([]byte) (int, error) {
	pass(time.Duration(f))
	return 0, io.EOF
}

// The pause between two snapshots for a member depends on this node's work, and not on how long it waited.
func TestPauseAfterSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader := newGuards(t)[0].Transport(raft.NetworkTransportConfig{Stream: muteLink{make(chan struct{})}, Timeout: 5 * time.Second, Logger: hclog.NewNullLogger()})
		defer leader.Close()
		leader.guard.begin(1)
		for _, work := range []time.Duration{0, 2 * time.Second} {
			if leader.InstallSnapshot("node-b", "node-b", &raft.InstallSnapshotRequest{Term: 1}, new(raft.InstallSnapshotResponse), slowFile(work)) == nil {
				t.Fatal("the member has answered")
			}
			if may := leader.guard.maySendSnapshot("node-b"); may != (work == 0) {
				t.Errorf("after %s of work, the next snapshot may follow at once: %t", work, may)
			}
		}
		pass(snapshotPause * 2 * time.Second)
		if !leader.guard.maySendSnapshot("node-b") {
			t.Error("the pause does not end")
		}
	})
}

// A follower cannot hold the sender of a snapshot with the numbers in its answers.
func TestFalseAnswersToParts(t *testing.T) {
	for name, c := range map[string]struct {
		stored, offset int64
		size           int
		after          time.Duration
	}{
		"less than before, as after a restart": {0, 0, 0, 0},
		"more than was sent":                   {201, 100, 100, 0},
		"less than a part that has arrived":    {199, 100, 100, 0},
		"a number in place of the result":      {100, 1_000, 0, 0},
		"a byte after each cut":                {101, 0, 0, resumeFor + time.Second},
	} {
		s := &snapshotSender{
			data: new(timedReader), stored: 100, following: make([]byte, 100),
			allowance: transfer.Pace{Patience: resumeFor, Rate: transfer.PeerRate}.Begin(time.Now().Add(-c.after)),
		}
		if s.confirm(c.stored, part{Offset: c.offset, Length: 1_000}, c.size) == nil {
			t.Errorf("%s: the snapshot goes on", name)
		}
	}
}

// The connection of a part freezes, and wakes when a later part has arrived.
func TestOnlyTheNewestPartIsWritten(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "snapshot"))
	if err != nil {
		t.Fatal(err)
	}
	a := &arrival{whole: part{Length: 6}, file: file, expiry: time.NewTimer(time.Hour)}
	defer a.close()
	meanwhile := readerFunc(func(b []byte) (int, error) {
		for offset, text := range []string{0: "early", 2: "toolong", 3: "late"} {
			if stored, err := a.store(int64(offset), int64(len(text)), strings.NewReader(text)); stored != 2 || err != nil {
				t.Errorf("after %q at %d: %d bytes, %v", text, offset, stored, err)
			}
		}
		if stored, err := a.store(2, 3, strings.NewReader("cde")); stored != 5 || err != nil {
			t.Errorf("the part that continues: %d bytes, %v", stored, err)
		}
		return copy(b, "cdef"), io.EOF
	})
	if _, err := a.store(0, 6, io.MultiReader(strings.NewReader("ab"), meanwhile)); !errors.Is(err, errSuperseded) {
		t.Errorf("the frozen part: %v", err)
	}
	if content, err := os.ReadFile(file.Name()); err != nil || string(content) != "abcde" {
		t.Errorf("%q, %v", content, err)
	}
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(b []byte) (int, error) { return f(b) }

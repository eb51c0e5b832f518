package raftguard

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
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

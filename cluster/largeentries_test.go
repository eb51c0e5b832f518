package cluster

import (
	"testing"

	"github.com/hashicorp/raft"
)

// logLargeEntries sends 64 entries of 1 MiB to a node, in messages that are short enough.
func (u *usurper) logLargeEntries(t *testing.T, to *member) {
	t.Helper()
	const each = 8
	var last raft.Log
	if err := to.raftStore.GetLog(to.raft.Load().LastIndex(), &last); err != nil {
		t.Fatal(err)
	}
	data, end := make([]byte, 1<<20), last.Index+64
	for last.Index < end {
		if err := u.learn(to); err != nil {
			t.Fatal(err)
		}
		m := &raft.AppendEntriesRequest{RPCHeader: u.header(), Term: u.elected, PrevLogEntry: last.Index, PrevLogTerm: last.Term}
		for i := range uint64(each) {
			m.Entries = append(m.Entries, &raft.Log{Index: last.Index + 1 + i, Term: u.elected, Type: raft.LogNoop, Data: data})
		}
		id := raft.ServerID(to.Name())
		err := u.Transport.AppendEntries(id, raft.ServerAddress(id), m, new(raft.AppendEntriesResponse))
		t.Logf("%s: %v", id, err)
		last = *m.Entries[len(m.Entries)-1] // the transport has shortened the message
	}
}

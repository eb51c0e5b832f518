//go:build race

package cluster

// The race detector makes each committee several times slower, and these tests get one processor. With more
// committees, heartbeats wait so long for it that leaders lose their lease.
const maxCommittees = 5

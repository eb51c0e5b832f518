// Package crashes shows that kill -9 never costs a node, at any step. The package holds tests only.
//
// The real program runs under a seccomp filter, which holds each system call that creates, writes, truncates, links,
// unlinks, renames, exchanges or syncs a file until the test lets it proceed (tracer_test.go). So the steps of libraries
// count like our own, and the program has no hooks.
//
// One committee lives through its first start, steady writes with snapshots, a posted command, an orderly stop, a snapshot
// from the leader, a new index of statements, a refused snapshot, the replacement of a node, and starts after crashes
// (life_test.go). Each phase watches one node, and fails unless that node makes the expected kinds of steps. A kind is a
// call with the pattern of its path, such as "unlink raft/snapshots/*.tmp/state.bin".
//
// While it holds a step, the test copies the directories of all nodes (recorder_test.go). The copy is what remains if all
// are killed at that moment. A copy of one node would not do: its peers would soon refuse it as an old copy.
//
// The committee then starts from each copy, on other addresses (restart_test.go). All nodes must become ready, accept a
// command, have all acknowledged commands in their places and in their statements, remove half written snapshots, and reach
// one digest.
//
//	go test -tags system ./cmd/systemtest/crashes
//
// That takes each kind of unlink, rename and sync once. The full run takes every one of the watched node, and each kind of
// the other calls. It also fills a segment of the journal and a run of its index, and shows each copy to the doctor first.
//
// The test needs Linux 5.19, and no other program or privilege. A copy has all writes, synced or not;
// cmd/systemtest/faults cuts the power of disks.
package crashes

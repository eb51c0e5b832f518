//go:build system && race

package transport_test

// The race detector makes each committee several times slower. With more of them in one process, heartbeats
// wait so long for a processor that leaders lose their lease.
const maxRunning, maxWorking = 7, 3

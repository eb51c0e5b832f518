// Package faults tests the real binary under real faults. Processes are killed and
// paused under load. Networks are cut, lose packets and delay them. Disks are full,
// fail, hang, lose power or return other data than was written. The package holds
// tests only.
//
// docs/dev/faults.md lists every fault that Tallyvault is built for, here and in
// other packages, with the test that shows what must hold.
//
// # How a test works
//
// A testbed founds a committee and runs each node as a process of its own. A load sends
// signed readings at a fixed rate through transport/client, whose retries must be
// enough, and writes every answer into a file outside the cluster. Oracle agents
// attest. The test causes faults and ends them. Then verify compares the contents of
// the nodes with the answers:
//
//   - every acknowledged reading is in every node's journal, once, under the number,
//     entry and leaf of its answer, and the journals have no other reading;
//   - the nonces of a lane rise;
//   - every closed reading had enough oracles;
//   - all nodes have the same digest; tallyvault audit finds each journal clean and
//     the money conserved; receipts verify offline;
//   - linearizable reads and the readings between them have a linear order
//     (github.com/anishathalye/porcupine).
//
// The client libraries for other languages (deploy/examples) pass the same checks:
// every journal has all readings that they measured while they were offline.
//
// The test of true units uses the program's own oracle agents instead. It compares the
// settlements in each journal with what the meters delivered.
//
// The test of disputes compares all balances with amounts that were computed by hand.
//
// A drill puts a cluster into trouble. A lookout beside one node must soon see it: in tallyvault
// status, in the API and as an alert of Prometheus. Then every command of the runbook runs, and the
// condition clears.
//
// The test of the dashboards runs the demo, and lets Prometheus evaluate every query of every panel.
//
// A control shows that the testbed can see a loss. It cuts the power of disks that ignore
// every sync, and must then name the acknowledged readings that are gone.
//
// # Requirements
//
// As root on Linux the test process starts itself again in its own namespaces for
// processes, mounts and network. The kernel removes everything that a test leaves
// there, even if the test is killed. Without root or iproute2 the tests run in the
// ordinary namespaces. Network tests give each node a namespace, and a switch in this
// process carries the packets. Disk tests use loop devices with file systems of their
// own, and strace. A test whose requirements are missing is skipped with the reason.
//
//	go test -tags system ./cmd/systemtest/faults         a short part, a minute; "make system" runs it
//	go test -tags system ./cmd/systemtest/faults -full   every fault, some minutes
//	make soak T=20m                                      one after the other, for that long
//
// A failure prints its seed. TALLYVAULT_TEST_SEED repeats the same draws, but not the same timing.
package faults

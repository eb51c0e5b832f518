// Package metrics defines the Prometheus metrics of a node. Every constructor registers its
// metrics with the registry that the caller passes in.
//
//   - [Market] counts the results of the state machine: settlements, rejected readings,
//     receipts. A node counts an entry when it applies the entry, so all nodes that applied
//     it live have equal figures. An entry that is replayed or fetched later is not counted.
//     Rules and dashboards therefore use max without(instance). Some names begin with energy
//     although the metric covers other markets too; those have a market label. A few metrics
//     count what this node answered to its clients, and their help names this node. Rules and
//     dashboards add up the nodes.
//   - [Treasury] counts the results of disbursements in the same way.
//   - [Node] measures one node: the time until a checkpoint is final, refused peers, and
//     others.
//   - [InstallProcess] exports the measurements of the Go runtime, the process and the Raft
//     library, and [InstallLog] the lines that its log has dropped.
//
// Every label has a closed set of values. All providers share "other", unless the node names
// them; then the first [MaxProviders] that a process counts have their own value.
package metrics

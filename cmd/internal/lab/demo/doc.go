// Package demo runs a whole committee in one process and shows what Tallyvault does.
// Three real nodes have their own data directories, TLS and Raft on loopback ports. Three
// oracle agents attest to the readings of generated meters, and payers pay for them.
//
// Each part of the story has its own file:
//
//	committee  keys, genesis, three nodes and their APIs
//	announce   the addresses of the nodes, for people and for Prometheus
//	meters     households and PV plants from a seed, or from a file; one plant delivers
//	           at night, which is rejected, and one counter jumps, which is excluded
//	loads      storage volumes, machines and places for advertisements
//	solar      a market with a price series: oracles attest the prices of dayahead,
//	           and one of three roofs has a gap
//	setup      principals, meters and deposits by threshold commands
//	feed       providers submit readings, agents attest, money is settled
//	treasury   payments decided by vote: one depends on another, one is voted
//	           down, one vetoed, one rolled back
//	disputes   a payer is right, another one is not, and a provider replaces its key
//	mischief   forged, replayed, foreign and late readings, all refused
//	past       a cluster that stays can begin with a past: pastmeters, pastmoney and
//	           pastrules make its parts, and pastevents lists what people do once
//	evidence   every receipt as a proof file, verified by a child process that
//	           reads only these files and the policy
//	finish     equal state digests, and an audit of the journal from genesis
//
// A slow machine makes the demo longer. Its steps have no deadlines: a watchdog ends
// the demo only if the nodes apply no command for two minutes. Windows that a vote or a
// rollback ends early last a day, and the nodes' clock stands until the disputes are over.
// [Fund] adapts its time to contest, but its commands and waits keep their own time limits.
//
// The directory of a finished demo has genesis.json, all keys, the nodes' data, the
// policy, the checkpoint and receipts/*.tlog-proof, for people to examine.
package demo

// Package migrate carries a cluster of release e62c18a4 into a new cluster. This program cannot apply
// the journal of that release, so the old nodes answer the questions, and ordinary commands of rules 1
// build the same state in the new cluster.
//
//  1. [Read] requests the state from the old nodes, and copies their journal into an [Archive]. It
//     computes every balance and register again from the cosigned receipts, and compares both.
//  2. [Dir.Genesis] founds the new cluster with the markets, the rules of the treasury, and every
//     principal who has a proof of possession for a genesis.
//  3. [Run.Apply] signs what is still missing: admins register people and meters and deposit the
//     balances, providers submit each meter's last register as its baseline, and oracles accept these.
//
// No step records its progress. Each compares the directory with the cluster, so it can be killed and
// run again. A balance cannot arrive twice, because its deposit has a fixed reference.
//
// # The directory
//
//	state.json            the old cluster's [State]
//	used-references.json  its bank transfers, and the hash of the state; see [References]
//	archive/              genesis.json, policy-chain.json, checkpoint and journal of the old cluster
//	proofs/               public key files with new proofs of possession, under any name
//	genesis.json          the genesis of the new cluster
//
// The id of a migration is a hash of the references, and so of the state. It is part of the new
// cluster's name. Operators who sign the genesis thereby sign the state, and every program can tell
// that the cluster has references from before its journal.
package migrate

// Package nodedir creates and opens the directory of a node:
//
//	tallyvault-format.json  the version of the directory, see [CheckRelease]
//	keys/node.key      signs the genesis, clock readings and certificates
//	keys/cosigner.key  signs checkpoints only
//	keys/sealing.key   decrypts the log key, which the genesis contains in encrypted form
//	node.json          the node file: name, addresses and public keys, for the genesis
//	genesis.json       the genesis of this node's cluster, from the first start on
//	era.json           the era that this node was new in, unless it is the first one
//	witness-for/       the newest checkpoint of each other log that the node witnesses
//	join.json          the command that admitted a node which joined later
//	cluster.json, raft/, journal/ and more: the data of package cluster
//	api.key, api.crt   the self-signed API certificate, if the operator supplies none
//
// The private keys never leave the directory, and [Init] never overwrites one.
// [Dir.Adopt] binds the directory to the genesis of the first start.
package nodedir

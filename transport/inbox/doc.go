// Package inbox keeps the commands that wait for signatures of several admins.
//
// Each node has an inbox of its own, one file for each command, and nothing in it is replicated. The
// admins' programs give a command to all nodes that answer, and merge what the nodes have. When enough
// admins have signed, the last one submits the command like any other, and every node finds it in its
// state and removes it here.
//
// # Merging
//
// A command has at most one signature and one decision of each admin: her signature on it, and her signed
// decision not to sign it. The decision wins, even if the signature came later. [api.Merge] has the rule, for
// nodes and for the programs of admins. So the order of additions does not matter, and any admin can carry
// them from one inbox to the other.
//
// # Payloads
//
// A payload can have 60 KiB, and every node has the same one. So a [Filter] can leave it out of a list, and a further
// signature or a trial names its command by the id. Clients take a list without payloads only as the node's word.
//
// # Limits
//
// Each command counts for the admin who posted it at this node: 100 of them, with 4 MiB in total. Commands
// that everybody has taken back stay until they expire, so that a node that was down cannot revive them,
// but they make room when it is needed. An admin adds at most one signature and one decision to a command.
package inbox

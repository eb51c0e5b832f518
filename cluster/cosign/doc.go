// Package cosign signs checkpoints for one node, and stores three facts about
// checkpoints that must survive a restored backup: the last checkpoint that the node
// signed, the newest final checkpoint, and evidence against nodes that signed another
// history. It stores them in files of their own, outside Raft's log and outside snapshots.
//
// # Terms
//
// A checkpoint is the size and the root of the journal's Merkle tree, under an origin that
// names the cluster. Each node of the committee is a cosigner: it signs the checkpoints
// that it computed itself. A policy lists the cosigners of a checkpoint and the number k
// of signatures that it needs. A checkpoint that meets its policy is final, and is published as
// a signed note. The committee can change, so the policy depends on the checkpoint's size.
//
// # Last signed checkpoint
//
// A [Signer] writes (origin, size, root) to a small file, and syncs it, before the
// signature leaves the node. It follows these rules:
//
//   - It signs no smaller size than before.
//   - It signs no other root for the same size.
//   - It signs a larger size only if the node's own journal proves that the larger tree
//     begins with the tree signed before.
//   - It may sign the same checkpoint again. A crash between file and answer requires it.
//
// So a node never contradicts itself, even after a restored snapshot, an old backup of
// Raft's log, or a bug in the state machine.
//
// [CreateSignerFile] writes the file together with the data directory. If it is missing
// later, the node refuses to start: a node that lost this record could sign a
// contradiction.
//
//	{"origin":"<origin>","size":"923748","root":"<hex>","applied":"90211","sum":"<hex>"}
//
// The sum is the SHA-256 of five lines: "tallyvault signed 2", origin, size, root and
// the index of the last applied entry of Raft's log. A damaged file is treated like a
// missing one. The spare beside it (signed.json.tmp) is never read, because it has an older signature.
//
// # Newest final checkpoint
//
// A [Publication] keeps the newest final checkpoint in memory and in a file that is
// replaced atomically. It never goes back to a smaller size. A note with the same size and
// root replaces the current one if it has more cosignatures. A new size is on disk before anybody
// sees it; further cosignatures may follow later ([Publication.Advance]).
//
// # Evidence
//
// If a cosigner signed another root than this node computed for the same size, one of the
// two has another history. [Evidence] records both checkpoints in a file. That alone
// is proof only for the node that found it. As soon as a checkpoint of at least that
// size is final, the file gets this checkpoint too, with a proof that its tree begins with
// the tree that the finder computed. From then on everybody with the policy can verify the
// evidence without trusting the finder ([Evidence.Verify], tallyvault evidence verify).
//
// An [Archive] is the directory of these files. It keeps at most eight about one node.
//
// # Forks
//
// A node whose whole disk was restored has an old signer's file too, and can cosign a second history.
// A [ForkProof] consists of a final checkpoint of each history.
package cosign

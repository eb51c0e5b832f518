// Package snapshot writes the replicated state of a node to a snapshot, and verifies a
// snapshot before a node uses the state in it. A node keeps snapshots for its own
// restarts, and a leader sends one to a node that has fallen behind.
//
// # Terms
//
// A leaf is one record of the journal, the append-only log over which the nodes build a
// Merkle tree (package journal). A cut is a point in the journal at which every node
// signs the root of that tree. The signed root is a checkpoint; it is final once k nodes
// have cosigned it. At some cuts package fsm freezes the state, and a receipt, which is
// a leaf too, records its digest. An image is a frozen state in bytes.
//
// # Format
//
//	"tallyvault-snapshot v2\n"
//	head      strict JSON: cluster, era, whether there is an image, and for the end of
//	          the snapshot: number of the last entry, size and root of the tree
//	chain     the policy chain from genesis on: every change of the committee (package proof)
//	evidence  with an image: the receipt file of the cut that records its digest;
//	          without: a signed note, or nothing
//	image     a frozen state, as package fsm writes it
//	tail      the journal's leaves from the image to the end, then an empty block
//
// Head, chain, evidence and each leaf follow their length, a 32-bit number.
//
// A node has the tail of its own snapshots in its journal already. Package cluster
// therefore writes them with [Snapshot.WriteBase] and puts a reference where the tail
// would be. It puts the leaves back when the snapshot is read or sent. Many of its snapshots
// have the same image, so under rules 2 that is a file of its own, and the first line says v3.
//
// # Verification
//
// A state from a snapshot has not gone through Apply on this node, so the snapshot has
// to prove that Apply leads to it:
//
//   - Image: its digest is in a receipt, the receipt is under a checkpoint, and k nodes
//     of the committee that the policy chain leads to have cosigned that checkpoint.
//     Without an image the state begins as genesis describes it.
//   - Tail: the receiver applies it. It verifies every signature, and Apply must produce
//     exactly the leaves that the tail holds.
//   - History: the tree must continue every tree that the receiver knows, which are the
//     checkpoint of the evidence, the checkpoint that the receiver signed last, its
//     journal and its current state. A known tree that is smaller than the image's needs
//     a consistency proof ([Receiver].FetchProof). Any peer may supply it, because the
//     receiver verifies it.
//
// So the sender of a snapshot cannot invent a balance, a nonce or a member. It can do
// what a leader can do anyway: only Raft vouches for entries behind the newest final
// checkpoint. If those differ from the entries that the other nodes applied, the
// receiver's next root contradicts theirs, and the receiver stops with that error.
//
// # Length of the tail
//
// The state is frozen at each epoch and after 2^18 leaves (package fsm), and it can be
// proven four cuts later, or up to 64 if it is large. A committee that commits entries but cannot finalise
// checkpoints makes no new provable state. From [MaxTail] leaves on, nodes write no
// snapshot until it does, and Raft's log grows instead.
package snapshot

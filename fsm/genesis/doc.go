// Package genesis defines how a committee of people who do not fully trust each other
// founds a cluster. It has the formats of node files and genesis files, a summary of a
// genesis for people, and the encryption of the log key for each node.
//
// # Founding a cluster
//
//  1. Each operator makes a node file (node.json) on the operator's own machine. It has
//     the node's name, its four public keys and its addresses, and is signed by the node
//     key and by the cosigner key.
//  2. One operator combines the node files, principals, oracle weights, thresholds and
//     market rows into a genesis payload.
//  3. Each operator reads its summary, compares the short hash with the other operators
//     by voice, and signs the payload with the node key.
//
// The genesis file is a DSSE envelope with the payload type PayloadType. It is valid only
// if every node has signed it. The cluster's id is the first 16 bytes of SHA-256(payload),
// in hex. The origin, which is the journal's name in checkpoints, is "<cluster>/0".
//
// # A new era
//
// If most nodes are lost, new ones continue the journal. An era file ([Era]) is a second
// founding: a DSSE envelope with the payload type [EraPayloadType], a summary in words and a
// short hash. It names the place in the journal to begin with, the new nodes, a new log key,
// and the seats of the old committee whose recovery keys sign it. It is valid only with the
// signatures of all new nodes and of exactly these keys.
//
// Each node has a recovery key. Its private half is on paper, and signs only era files. Its owner
// vouches with the signature that the old node never runs again. A majority of these keys
// controls the committee.
//
// A genesis file can have a line for each era since ([Parse]). People who receive such a file by
// hand trust the eras in it, and need no recovery keys.
//
// The id of an era is "<number>-<SHA-256 of the payload>", and its origin "<cluster>/<id>".
// [Signed.InEra] returns the founding that is in force in an era.
//
// # Thresholds
//
// Of n nodes, f may lie; the default is floor((n-1)/3). A checkpoint needs
// k = floor((n+f)/2)+1 cosignatures. Any two sets of k nodes then have at least f+1 nodes
// in common, and so at least one honest node. n=3 gives f=0 and k=2; n=5 gives f=1 and
// k=4; n=7 gives f=2 and k=5. That protects cosigned outcomes. [DescribeFaulty] has the
// limits for commands that are only accepted.
//
// # Second keys
//
// A principal may have a second key, which she keeps on paper. Both keys have the same rights.
// Admin thresholds count people, so an admin who loses one key continues with the other, even
// where every admin is needed.
//
// # The log key
//
// Every checkpoint also has a signature by the log key, which every node holds. It only
// prevents strangers from sending false checkpoints to witnesses, which are cosigners
// outside the committee. Trust comes from the k cosignatures.
//
// The log key is generated together with genesis and sealed to each node's X25519 key with
// HPKE (RFC 9180, DHKEM(X25519, HKDF-SHA256), HKDF-SHA256, ChaCha20-Poly1305), info
// "tallyvault log key v1". A node that joins later receives it in the command replace_node,
// sealed by a node that holds it. That command also contains the new node's file
// (SignedNode).
package genesis

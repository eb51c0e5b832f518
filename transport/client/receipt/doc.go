// Package receipt verifies receipts and policy chains. It needs files only, no network.
//
// # Terms
//
// A journal is the log that a cluster publishes: a Merkle tree whose leaves are signed
// commands and the receipts of their effects. A receipt file (C2SP tlog-proof) proves
// that one leaf is in the journal: it holds the leaf, its path in the tree, and a
// checkpoint, which is the root of the tree at one size, with the signatures of nodes.
// A policy lists the nodes whose signatures count, and how many of them a checkpoint
// needs.
//
// # From money to readings
//
// A [Walk] has the evidence behind a withdrawal or a settlement. [Verifier.VerifyWalk] checks each
// link: the releases that cover the withdrawal, the arithmetic of their settlements, the signed
// readings, and the weight of the oracles that accepted each. A dispute can explain a smaller release,
// a later payment, or a settlement for units that had been excluded from another one. The committee vouches for the owners
// of keys, the weights, and the register at which a settlement begins.
//
// A walk can have the notices of a price series, and the agreements of its settlements. The notices must cover the time
// of a settlement without holes, and [MeanPrice] has the result of recomputing its price. A walk cannot prove that it
// has every amendment, or every step that the admins replaced.
//
// # Which policy to trust
//
// A receipt proves something only under the right policy. A [Verifier] gets it in one
// of three ways:
//
//   - [TrustGenesisHash] starts from the SHA-256 of the genesis, the file that founded
//     the cluster. Get this hash from a source other than the file: read aloud, printed or
//     published. Every later change of the committee must follow from the policy before it.
//   - [TrustGenesis] does the same with a genesis file that the caller already trusts, and so do
//     [TrustGenesisChain] and [TrustGenesisFile].
//   - [TrustPolicy] takes a policy file as true. The person who supplied the file could have
//     put other keys into it.
//
// A policy chain cannot prove that it is complete. If it ends before a change of the
// committee, members that left by that change still count. So use a chain that is newer
// than the receipts.
//
// # Other releases
//
// The proof covers the bytes of a leaf, whichever release wrote them. A receipt of a newer release
// verifies, and [Proven].Unknown lists the kind, members and words that this program does not know.
// Receipts of release e62c18a4 verify too. [TrustGenesisFile] and [TrustGenesisHash] read its genesis.
//
// # Outside witnesses
//
// k nodes together can sign two histories. A witness outside the committee cosigns only one of them. A policy
// file can demand its cosignature, and [Verifier.Require] adds that demand to any verifier. Keep your own copy of
// the witnesses: nodes that lie would not name them.
package receipt

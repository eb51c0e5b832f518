// Package founding creates the genesis file of a cluster. [Assemble] builds it from the node
// files and the public key files, [Sign] adds the signature of one node, [Merge] combines the
// signatures of several copies, and [Signatures] checks them.
//
// The people who exchange this file do not fully trust each other. So this package verifies
// every part of it and names each invalid signature.
package founding

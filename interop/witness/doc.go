// Package witness tests a real cluster with programs of other projects: torchwood's litewitness cosigns its
// checkpoints, torchwood verifies its receipts, and tessera's fsck checks its mirror. ML-DSA-44 cosignatures go
// both ways between a node and transparency-dev/formats.
//
//	make interop-witness
package witness

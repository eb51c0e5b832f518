// Package agebackup keeps a backup of the journal that is encrypted with age (https://age-encryption.org/v1).
// The machine that saves it has only public keys, and writes no name, account or reading in the clear.
//
//	encrypted-backup.json  the hash of the genesis, the recipients, the hashes of the parts, and the right edge of the tree
//	parts/N.age            leaves from number N on: zstd of each leaf after its length in two bytes, big-endian
//	proof.age              JSON with the genesis file, the policy chain, a final checkpoint and the recipients; written last
//
// A run adds parts and never changes one. A part ends at the checkpoint of its run, or at a multiple of 65,536.
// The edge lets a run compute the root without reading a part, so each part is compared with the checkpoint
// before it is kept. Reading needs only the .age files. [Backup.Verify] also compares encrypted-backup.json with
// them, because the next run depends on it.
//
// Anybody can encrypt to a public key. So it is the checkpoint that proves the content, as in a plain backup.
package agebackup

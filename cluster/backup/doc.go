// Package backup keeps copies of a journal for the day on which the committee has lost its disks.
//
// # Files
//
//	genesis.json   the genesis of the cluster; written first, so it names the owner of the directory
//	tallyvault-format.json  the version of the directory
//	journal/       the leaves and their hashes (package journal)
//	policy-chain   proves the changes of the committee since genesis
//	checkpoint     a final checkpoint; written last, when all leaves under it are on disk
//
// The journal contains everybody's readings, payees and signed commands. Everything else can be computed from it: the
// audit applies all commands again, and accepts a backup like the directory of a node.
//
// # Saving
//
// [Dir.Save] copies the leaves that are missing, up to the newest final checkpoint of a [Source]. It syncs them in steps,
// each only after the step's root agrees with the checkpoint. So an interrupted backup continues at the last step, and
// leaves of a source that lies are never kept. A slow source has shorter [Steps].
//
// # Verifying
//
// [Verify] computes all hashes from the leaves again, compares the root with the checkpoint, and verifies the
// signatures of the checkpoint from genesis on. The policy chain must have each change of the committee that the
// leaves show ([ChainEnd]), which a save checks too. Verify does not apply the commands; package audit does.
package backup

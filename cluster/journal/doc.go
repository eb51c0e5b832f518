// Package journal stores the results of the state machine: the leaves of the verifiable
// log, the hashes of its Merkle tree, one outcome record for each command, and an index
// from hashes to record numbers. All of it is in append-only files. Their content depends
// only on the replicated log, so replaying the log writes the same bytes again.
//
// # Durability
//
// Raft's log is the write-ahead log of the journal. A crash may lose everything that was
// appended since the last [Journal.Sync], and replay writes it again. A record that Sync
// covered is never lost silently: it is there, or opening, reading or verifying the journal
// fails with a [*DamagedError] that names the file and the record.
//
// The journal also remembers each read that met damage or was refused by the operating system. Its owner collects them with
// [Journal.TakeFailedReads], so no caller can hide one.
//
// # Files
//
// All integers are big-endian. All checksums are CRC-32C unless stated otherwise.
//
//	lock                        locked by the one process that writes
//	mark                        how far the other files are durable; see Mark
//	hashes                      tlog's stored hashes, 32 bytes each, no header
//	leaves/NNNNNNNNNN.plain     a segment of leaves that is being filled or not sealed yet
//	leaves/NNNNNNNNNN.sealed    a full segment of leaves, compressed
//	outcomes/...                the same for outcome records
//	index/NNNNNNNNNN.run        a sorted run of the index
//	index/NNNNNNNNNN.gen        the index rows that are still in memory
//	corrupt/                    sealed files that a repair has replaced
//	*.tmp                       an unfinished file; Open removes it
//
// Leaves and outcomes are two sequences of records. The records of a sequence are numbered
// from 0 without gaps, and have at most 65,535 bytes. Segment N of a sequence has the 16,384
// records from N x 16,384 on.
//
// Plain segment: a header (the magic "TVPLAIN1", kind u64, number of the first record u64),
// then for each record: length u32, checksum u32 over (record number u64, length u32,
// bytes), and the bytes. One Append makes one write to each file concerned.
//
// Sealed segment:
//
//   - a header: magic "TVSEAL01", kind u64, first record u64, records u32, records per
//     block u32;
//   - blocks of 256 records, each one zstd frame of the lengths u32 of all its records
//     followed by their bytes;
//   - a table with a row for each block: offset u64, packed length u32, raw length u32,
//     checksum u32 of the packed bytes;
//   - a footer: offset of the table u64, number of blocks u32, checksum u32 over header,
//     table and the footer up to here, and the magic "TVSEALED".
//
// Blocks follow one another without gaps, so a checksum covers every byte of the file.
//
// Hashes: a hash is at byte 32 x tlog.StoredHashIndex(level, n). Hashes have no checksum,
// because they can be computed from the leaves: Verify does so, and Open for the last
// segment. Proofs and tiles are checked before they are returned.
//
// Run:
//
//   - a header: magic "TVINDEX1", rows u64, level u32, blocks u32, size of the filter u64;
//   - blocks of 4,096 bytes, with up to 170 sorted rows of (key, 16 bytes; value u64) and a
//     checksum in the last four bytes;
//   - the first eight key bytes of each block;
//   - a Bloom filter of ten bits a row, which rules out most absent keys without a read.
//     Runs of more than 32 Mi rows have none;
//   - a checksum u32 over header, first keys and filter.
//
// First keys and filters stay in memory. They need about 1.3 bytes a row, and almost
// nothing for the largest runs.
//
// # Mark
//
// The mark is a text file that states how far the journal is durable: number of leaves,
// number of outcomes, root of the tree of these leaves, name of the generation file ("-" if
// there is none), one line for each run, and the SHA-256 of the lines before. Sync replaces
// it by a rename, after it has synced every file that the mark describes. The first mark is
// written before any other file. A directory with journal files and without a mark is
// therefore damaged, not new.
//
// # Recovery
//
// Open restores exactly the state that the mark describes. It cuts off records and hashes
// beyond the mark, and removes plain segments, runs and temporary files that the mark does
// not cover. Replay of Raft's log writes them again. So Open never has to guess which of
// the writes before a crash reached the disk. A dry run does the same in memory.
//
// Two rules make this possible:
//
//   - A segment is sealed only when all of it is below the mark, so a sealed segment is
//     never cut. A sealed segment beyond the mark proves that the mark is not the newest,
//     which is damage.
//   - A run that was merged into another is removed only after a mark that no longer names
//     it.
//
// # Repair
//
// Only sealed and derived data is repaired, and only in a journal from [OpenForNode]. All other openings are strict,
// because a backup has no peers. The mark and plain segments are never repaired.
//
//   - A sealed file that cannot be opened stays in its sequence, and each read of it fails. [Journal.Repair] writes it
//     again from its intact blocks and a source. The tree's edge in memory proves leaves; the opening has compared that edge
//     with the mark.
//   - Hashes are proven from the edge downwards. Where two children do not give their parent, they are computed from below.
//     The opening does so for the edge itself, and for a file that is short or missing.
//   - A run that cannot be opened stays in the mark, and each look-up fails. A lost generation file becomes such a run. The
//     owner puts all rows again, and then calls [Journal.DropRuns]. Merges skip a corrupt run.
//
// [Journal.Check] finds damage, and [Journal.TakeSuspects] says where to look first. Package scrub calls them.
//
// # Concurrency
//
// One goroutine writes (Append, AppendOutcomes), and any may call Put. Sync may run beside them on
// another goroutine, and covers everything that was written before the call. Any number of
// goroutines read. Append publishes the new Size last, so no reader sees half of an Append.
//
// Open starts goroutines that compress segments, write runs and merge them, and Close waits
// for them. Compressing a segment takes a hundred milliseconds, which would delay the state
// machine's Apply if Append did it.
//
// The first failed write or sync is final: that call and every later write return its error.
// The caller must end the process, because the content of the disk is unknown after a failed
// fsync.
package journal

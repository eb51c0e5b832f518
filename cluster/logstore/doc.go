// Package logstore stores Raft's log, term and vote. It detects the loss of any of them,
// and refuses further use after the first failed write.
//
// Raft is safe only if a node keeps its promises: its term, its vote, and the entries that
// it acknowledged. Raft-boltdb stores them in a file of the database bolt, which is not
// enough: bolt has no checksums on its pages, it silently falls back to the older of two
// meta pages, and Raft logs a failed write and continues. A [Store] therefore wraps
// raft-boltdb and adds three things:
//
//   - Each entry carries a seal, which is its own digest and the digest of the entry
//     before. A read returns the entry that was stored, or a [*DamagedError].
//   - A mark, which is a file beside bolt's file, states the least that bolt's file must
//     contain. Open refuses an older copy of the file, stale pages or meta pages, and an
//     empty or missing file, because they do not match the mark.
//   - The first error of any write, sync or read of an entry is reported once, and every
//     later call returns it.
//
// Nothing is ever repaired. A damaged voter must be replaced by a new node, which has made
// no promises yet; the error message explains how.
//
// # Seal
//
// The seal follows an entry's extensions in bolt. Raft, its cache and its peers never see
// it. Integers are big-endian; a digest is the first 16 bytes of a SHA-256:
//
//	version u8 = 1, generation u64, digest of the entry before, digest of this entry
//
// The digest covers, in this order: the digest of the entry before; generation, index,
// term, type, length of extensions and length of data, each u64; the time in Go's binary
// form, in UTC; extensions; data. So the entries form a chain. It begins with a digest of
// the store's random name, so a file of another node never fits.
//
// The chain continues across a gap between indices, which an installed snapshot leaves, and
// across deletions: the first entry that remains still contains the digest of its deleted
// predecessor. After a deletion at the end, the chain continues from the last entry that
// remains.
//
// The generation counts deletions. It distinguishes the entries of a deleted end from those
// appended in their place, since the chain of either is valid in itself.
//
// A setting is a value of Raft's stable store: term, vote or candidate. It is stored with
// version u8 = 1, the number of its write u64, counted over all settings, and a digest over
// store, key, number and value.
//
// The store also keeps all digests of the log in memory, 16 bytes an entry, and compares
// each entry that bolt returns with them.
//
// # Mark
//
// The mark is a text of at most 4,096 bytes. Its file has two slots, and the valid mark with
// the larger number counts:
//
//	tallyvault-raft-log-mark 1
//	store 5f0c...                                      random name of the store
//	number 81                                          number of this mark
//	sets 5                                             writes of settings so far
//	log 2 first 41 after 9a1f... last 230 with 77c0... generation, both ends, their digests
//	log 3 first 61 after 0b2e... last 230 with 77c0... a second line during a deletion
//	set 4 0000000000000002 to "CurrentTerm"            one line for each setting
//	sum 1d5e...                                        SHA-256 of the lines before
//
// Open accepts bolt's file under two conditions. Its settings are those of the mark, except
// that one later write may be missing in the mark. Its log has the first and the last entry
// of a log line, with the same digests; any entries behind the last one are of the same
// generation, and each follows the one before.
//
// # Order of writes
//
// The mark may lag behind bolt's file and is never ahead of it. So a crash between the two
// writes does not look like a loss:
//
//	append   bolt (synced), mark
//	setting  bolt (synced), mark (synced), then the caller may answer
//	delete   mark with both positions (synced), bolt (synced), mark (synced)
//
// An append writes the mark without a sync, unless the newest mark on disk is older than
// [syncAfter] or states that there are no entries. This decides which losses of bolt's file
// alone are detected:
//
//   - After the death of the process, however it died: every loss, of one transaction or
//     many. The mark is in the system's cache, which outlives the process.
//   - After a power cut or a kernel crash: every loss of term, vote or candidate, and every
//     loss across a deletion. A loss of entries is detected unless it is limited to those
//     appended in the last second, or, if nothing was appended after them, in the
//     thirty seconds that the system takes to write its cache. Such a loss requires a disk
//     that reported bolt's own syncs as done without doing them.
//   - If both files are replaced by copies from the same earlier time: no loss. Only peers
//     can detect that.
//
// A sync of the mark at every append would close the second case. Beside bolt's own two
// syncs it would take a third of the time of a small append (BenchmarkStoreLogs).
//
// The slot of the newest synced mark is never overwritten, so that mark survives a power cut
// during a write. If one slot is damaged, the other one counts, and it may lag. If both are
// damaged, Open refuses.
//
// # Opening
//
// [Create] writes the mark of a new node, once in its life. [Open] works in this order:
//
//  1. It locks the mark.
//  2. It drops the system's cache of both files, so that it checks the content of the disk.
//  3. It reads all used pages of bolt's file without bolt, which would panic at a damaged one.
//  4. It checks seals, chain and mark, and only then opens the file with bolt.
//
// A dry run ([Config.DryRun]) takes no lock, and keeps the checked entries in memory in place of bolt.
//
// A refused file stays unchanged, byte for byte. The check takes about 4 µs for an entry of
// 1 KiB.
//
// # Raft
//
// A Store is Raft's log store and stable store. It belongs below raft.LogCache. It accepts
// gaps between indices, so it is not a raft.MonotonicLogStore: as one, it would make Raft
// delete the whole log at each installed snapshot. It does not track commits, because
// committed entries are not restored from the store.
package logstore

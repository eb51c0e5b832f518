// Package proof builds, parses and verifies the evidence that Tallyvault publishes:
// checkpoints, cosignatures, policies and receipt files. It is pure: keys and times are
// arguments, results are bytes, and there is no input or output.
//
// A checkpoint states the size and root of a journal, which is a Merkle tree. A cosignature
// is the signature of one node under a checkpoint. A policy lists the keys of the log and of
// the committee, and the number k of cosignatures that a checkpoint needs. A receipt file
// proves that a leaf is in the journal.
//
// All formats except the policy chain are published by C2SP (c2sp.org), so independent
// programs can verify this evidence. This package uses strict subsets: it accepts only the
// one text that it would itself write for the same meaning. The exception is a policy
// file, which people write too.
//
// # Names
//
// A name that a cluster writes (origin, key name, policy component) is 1 to 255 printable ASCII
// characters without space, '+' and '#'. C2SP allows more, but then two names could differ only in
// invisible characters. Policy files of other authors may have all names of C2SP.
//
// # Checkpoint
//
// Three lines, each ended by a newline: origin, tree size in decimal, root in
// standard base64. Extension lines are refused. A size is at most [MaxSize].
//
//	a3f0c1d2e4b5968778695a4b3c2d1e0f/0-00
//	923748
//	nND/nri/U0xuHUrYSy0HtMeal2vzD9V4k/BO79C+QeI=
//
// # Signatures
//
// A key hash is the first four bytes of SHA-256(name || "\n" || algorithm ||
// public key); a verifier key (vkey) is name+hash+base64(algorithm || public
// key). The log key has algorithm 0x01 and the origin as its name; it signs the
// checkpoint's text. A cosigner's key has algorithm 0x04 (cosignature/v1) and
// signs [CosignedMessage], that is
//
//	cosignature/v1
//	time 1760000000
//	<the checkpoint's three lines>
//
// A signature line is "— name base64(key hash || signature)" and a newline; for
// a cosignature, the signature is an 8-byte big-endian time in Unix seconds and
// then the 64 bytes of Ed25519. A signed note is the checkpoint's text, an empty
// line and the signature lines: the log's first, then the cosigners' by name.
//
// A witness outside the committee may have algorithm 0x06: ML-DSA-44 with a key of 1,312 bytes. After
// the time, its line has 2,420 bytes that sign the message "subtree/v1" of c2sp.org/tlog-cosignature.
//
// # Policy
//
// A policy names one log and a committee, of which k nodes must have cosigned. In the
// format, a cosigner is called a witness:
//
//	# A checkpoint counts when the log and 2 of these 3 witnesses have signed it.
//	log <vkey of the log>
//	witness node-a <vkey> https://node-a.example
//	witness node-b <vkey> https://node-b.example
//	witness node-c <vkey> https://node-c.example
//	group committee 2 node-a node-b node-c
//	quorum committee
//
// A policy file ([PolicyFile]) may have any groups, also groups of groups, with a number, "any" or "all"
// as the threshold. Comments, empty lines and URLs are optional. No witness or group may be a member
// twice. It may name several logs, several keys of one log or witness, and keys of types that this package
// does not know, which never count. It has at most 32 witnesses and 32 groups. So a file can also demand
// cosignatures of witnesses outside the committee ([Outside]):
//
//	witness witness:w.example <vkey> https://w.example
//	group outside:witnesses 1 witness:w.example
//	group outside:and-committee 2 committee outside:witnesses
//	quorum outside:and-committee
//
// A witness cosigns a checkpoint only if it continues all that the witness has cosigned before. So
// nodes that sign two histories get receipts for only one of them.
//
// # Receipt file
//
// A tlog-proof contains a leaf (in the extra line), its index, the hashes on the path to a
// root, and the signed note with that root. To verify it, the receiver needs only this file
// and a policy:
//
//	c2sp.org/tlog-proof@v1
//	extra <base64 of the leaf>
//	index 17
//	<base64 of one hash per line, from the leaf upwards>
//
//	<signed note>
//
// [VerifyProof] is the complete offline verification under one policy. Its errors are of type
// [*Error] and name the invalid part.
//
// The path and the tiles of the tree show hashes of other leaves to everybody. So a leaf that
// is a receipt contains a salt ([ReceiptHead]): 16 bytes that only readers of the whole journal
// can compute. A person who guesses all other fields of a receipt cannot confirm the guess. A
// verifier needs no knowledge of the salt; the leaf is hashed as it is.
//
// # Policy chain
//
// When the committee changes, its policy changes too. A policy chain proves all changes,
// beginning with the policy of genesis. Each step has two receipt files (see [Step]):
//
//   - The decision, under the note of the transition. That note must satisfy both the old and
//     the new policy, and have the cosignature of each new node.
//   - The effect, under a later note. That note must satisfy the new policy, and the receipt
//     must name the decision and the transition.
//
// A checkpoint is verified by the new policy if it includes the receipt of the effect, and by
// the old policy otherwise.
//
//	tallyvault-policy-chain v1
//	step 3021 3180
//	<3,021 bytes: the receipt file of the decision>
//	<3,180 bytes: the receipt file of the effect>
//
// A new era is a step too. Its receipt file has the era file as its leaf, behind 0x04, under a
// checkpoint of the new committee. The hashes prove (RFC 6962) that this checkpoint continues
// the last final one of the era before, which is in the era file:
//
//	era 9120 2
//	<9,120 bytes: the receipt file>
//	<base64 of one hash per line>
//
// The verifier also checks that recovery keys of a majority of the committee before signed the
// era file, unless it received that very file by hand ([Founding]).
//
// If the committee never changed, the chain is only the first line. No proof can show that a
// chain is complete; a [StaleError] reports that it is probably not. Outside witnesses are not
// part of the chain: the nodes against which they protect could leave them out.
//
// # Tree
//
// Hashing is RFC 6962: SHA-256(0x00 || leaf) and SHA-256(0x01 || left || right);
// the root of an empty tree is SHA-256 of nothing. [Edge] keeps only the roots of
// the full subtrees on the tree's right border, which is enough to append leaves and to
// compute the root.
package proof

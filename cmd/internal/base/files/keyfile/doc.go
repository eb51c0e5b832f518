// Package keyfile reads and writes key files. Each contains one private or one public key as
// text (package keytext).
//
// An encrypted key file contains the same text in an armored age file
// (https://age-encryption.org/v1, scrypt), so "age -d FILE" opens it without this program.
//
// A person may also sign with a key of OpenSSH, in its file or in ssh-agent; see [Open].
//
// Private key files have mode 0600, are never overwritten, and are on disk when [Write]
// returns. [Read] rejects a file that other users can read or write.
package keyfile

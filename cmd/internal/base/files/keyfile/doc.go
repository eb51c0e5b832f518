// Package keyfile reads and writes key files. Each contains one private or one public key as
// text (package keytext).
//
// An encrypted key file contains the same text in an armored age file
// (https://age-encryption.org/v1, scrypt), so "age -d FILE" opens it without this program.
//
// A person may also sign with a key of OpenSSH, in its file or in ssh-agent; see [Open].
//
// Private key files have mode 0600 and are on disk when [Write] returns. Only [Rewrite] replaces
// one, with the same key. [Read] applies the rule for secret files of package private.
package keyfile

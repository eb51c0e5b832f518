package keytext

// Sealed reports whether the content of a file is a key under a passphrase.
//
// Deprecated: Use [Encrypted].
func Sealed(content []byte) bool { return Encrypted(content) }

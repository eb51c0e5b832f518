package keytext

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	fileformat "github.com/tallyvault/tallyvault/internal/format"
)

const (
	privateFormat = "tallyvault-key v1 "
	publicFormat  = "tallyvault-public v1 "

	// encryptedFormat is the first line of an age file in ASCII armor.
	encryptedFormat = "-----BEGIN AGE ENCRYPTED FILE-----"
)

// Encrypted reports whether the content of a file is a key encrypted with a passphrase.
func Encrypted(content []byte) bool {
	return bytes.HasPrefix(bytes.TrimLeft(content, " \t\r\n"), []byte(encryptedFormat))
}

// ErrDamaged is the cause of every error about the content of a key file, unless a newer release wrote it.
var ErrDamaged = errors.New("corrupt key file")

// Text formats a private key file. name goes into the comment for people.
func (k Key) Text(name string) string {
	return k.PublicHalf().under(privateFormat, name) + "seed " + hex.EncodeToString(k.Seed[:]) + "\n"
}

// Text formats a public key file.
func (p Public) Text(name string) string { return p.under(publicFormat, name) }

// under formats a public key after the first line of a format.
func (p Public) under(format, name string) string {
	id := p.ID()
	return format + string(p.Kind) + "\n" +
		fmt.Sprintf("# %s, key id %x\n", oneLine(name), id) +
		fmt.Sprintf("id %x\n", id) +
		fmt.Sprintf("public %x\n", p.Key)
}

// oneLine replaces control characters, so that a name cannot add lines to the file.
func oneLine(name string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return '?'
		}
		return r
	}, strings.ToValidUTF8(name, "?"))
}

// Parse decodes a private key file and checks that its id and public key follow from its seed.
func Parse(text string) (Key, error) {
	kind, fields, err := split(text, privateFormat, "id", "public", "seed")
	if err != nil {
		return Key{}, err
	}
	var seed [size]byte
	if err := unhex(seed[:], "seed", fields[2]); err != nil {
		return Key{}, err
	}
	key, err := FromSeed(kind, seed)
	if err != nil {
		return Key{}, err
	}
	// No message below may contain the seed.
	stated, err := statedPublic(kind, fields[0], fields[1])
	if err != nil {
		return Key{}, err
	}
	if stated.Key != key.Public {
		return Key{}, fmt.Errorf("%w: its public key does not belong to its seed", ErrDamaged)
	}
	return key, nil
}

// ParsePublic decodes a public key file.
func ParsePublic(text string) (Public, error) {
	if strings.HasPrefix(text, privateFormat) {
		return Public{}, errors.New("this is a private key file, but a public one is required: keep it secret and give the .pub file")
	}
	kind, fields, err := split(text, publicFormat, "id", "public")
	if err != nil {
		return Public{}, err
	}
	if kind != Ed25519 && kind != X25519 {
		return Public{}, fmt.Errorf("unknown kind of key %q: want %s or %s", kind, Ed25519, X25519)
	}
	return statedPublic(kind, fields[0], fields[1])
}

func statedPublic(kind Kind, idHex, publicHex string) (Public, error) {
	public := Public{Kind: kind}
	if err := unhex(public.Key[:], "public", publicHex); err != nil {
		return Public{}, err
	}
	var id [16]byte
	if err := unhex(id[:], "id", idHex); err != nil {
		return Public{}, err
	}
	if id != public.ID() {
		return Public{}, fmt.Errorf("%w: its key id is not that of its public key", ErrDamaged)
	}
	return public, nil
}

// split returns the kind of key and the values of the named fields. The file must have the
// first line of the format, then the fields in order, with comments between them, and nothing
// else. The last line must end with a newline: that reports a file that is cut off in a hex
// field as cut off.
func split(text, format string, names ...string) (Kind, []string, error) {
	if err := fileformat.CheckHeader("the key file", []byte(text), strings.TrimSuffix(format, "1 "), fileformat.First); err != nil {
		return "", nil, err
	}
	first, rest, whole := strings.Cut(text, "\n")
	kind, ours := strings.CutPrefix(first, format)
	if !ours || !whole {
		return "", nil, fmt.Errorf("%w: its first line is not %q", ErrDamaged, format+"<kind>")
	}
	fields := make([]string, 0, len(names))
	for line := range strings.Lines(rest) {
		if !strings.HasSuffix(line, "\n") {
			return "", nil, fmt.Errorf("%w: it is cut off in its last line", ErrDamaged)
		}
		if strings.HasPrefix(line, "#") {
			continue
		}
		if len(fields) == len(names) {
			return "", nil, fmt.Errorf("%w: more lines than a key file has", ErrDamaged)
		}
		value, named := strings.CutPrefix(line[:len(line)-1], names[len(fields)]+" ")
		if !named {
			return "", nil, fmt.Errorf("%w: the field %q is missing or out of order", ErrDamaged, names[len(fields)])
		}
		fields = append(fields, value)
	}
	if len(fields) < len(names) {
		return "", nil, fmt.Errorf("%w: it is cut off before the field %q", ErrDamaged, names[len(fields)])
	}
	return Kind(kind), fields, nil
}

// unhex decodes lower-case hex of exactly the length of dst. Errors do not quote the value: it
// may be most of a seed.
func unhex(dst []byte, name, text string) error {
	raw, err := hex.DecodeString(text)
	if err != nil || len(raw) != len(dst) || strings.ToLower(text) != text {
		return fmt.Errorf("%w: the field %q is not %d bytes of lower-case hex", ErrDamaged, name, len(dst))
	}
	copy(dst, raw)
	return nil
}

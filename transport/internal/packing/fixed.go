package packing

import (
	"net/http"
	"sync"

	"github.com/tallyvault/tallyvault/internal/coding"
)

// A Fixed is a long body that never changes. It is packed at most once in each coding, so that a stranger who asks
// for it again and again costs no more than the sending.
type Fixed struct {
	plain  []byte
	packed map[string]func() []byte // by coding
}

// NewFixed keeps a body, which the caller must not change.
func NewFixed(body []byte) Fixed {
	f := Fixed{plain: body, packed: map[string]func() []byte{}}
	for _, name := range []string{coding.Zstd, coding.Gzip} {
		f.packed[name] = sync.OnceValue(func() []byte { return coding.Pack(name, body) })
	}
	return f
}

// Plain returns the unpacked body.
func (f Fixed) Plain() []byte { return f.plain }

// For returns the bytes to write to an [Answer] whose request accepts these codings, and names the chosen one in its header.
func (f Fixed) For(accepted string, header http.Header) []byte {
	name := coding.Choose(accepted, coding.Zstd, coding.Gzip)
	if name == "" {
		return f.plain
	}
	header.Set("Content-Encoding", name)
	header.Add("Vary", "Accept-Encoding")
	return f.packed[name]()
}

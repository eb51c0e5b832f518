package receipt

import (
	"errors"
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/e62c18a4"
	"github.com/tallyvault/tallyvault/internal/lenient"
)

// Content is a decoded receipt.
type Content struct {
	Kind string
	// Body is a pointer to the receipt's type, e.g. *fsm.SettlementReceipt. It is nil if this
	// program does not know the kind.
	Body any
	// Head is the beginning of the receipt, also of one of an unknown kind.
	Head fsm.ReceiptHead
	// Release is "e62c18a4" for a receipt of that release, and otherwise "". Such a receipt has no
	// salt, and its nodes have no recovery key: these fields of Body are zero.
	Release string
	// Unknown lists the parts that this program does not understand. Do not add up money from
	// such a receipt without another check.
	Unknown []Unknown
}

// Unknown is a member of a receipt, or a word in one, that a newer release has added.
type Unknown struct {
	Path  string `json:"path"`  // such as "legs.0.memo"
	Value string `json:"value"` // as JSON
}

// String returns the path and the value in ASCII, safe to print.
func (u Unknown) String() string {
	plain := func(s string) string {
		if strings.ContainsFunc(s, func(r rune) bool { return r < ' ' || r > '~' }) {
			return fmt.Sprintf("%+q", s)
		}
		return s
	}
	return plain(u.Path) + " = " + plain(u.Value)
}

// kindReader reads one kind of receipt.
type kindReader struct {
	empty          func() any
	current, older *lenient.Reader
}

var (
	headReader  = lenient.New(fsm.ReceiptHead{})
	kindReaders = func() map[string]kindReader {
		all := map[string]kindReader{}
		for _, s := range fsm.ReceiptSpecs() {
			all[s.Kind] = kindReader{s.New, lenient.New(s.New()), lenient.New(s.New(), "salt", "recovery_key")}
		}
		return all
	}()
)

// Parse decodes a receipt leaf of any release, without a proof. Unlike [fsm.ParseReceipt], which
// nodes use, it accepts unknown kinds, members and words, and lists them. It refuses duplicate
// members, missing ones, and known ones of a wrong type.
func Parse(leaf []byte) (Content, error) {
	kind := fsm.ReceiptKind(leaf)
	if kind == "" {
		return parseUnknownKind(leaf)
	}
	r := kindReaders[kind]
	c := Content{Kind: kind, Body: r.empty()}
	unknown, err := r.current.Decode(leaf, c.Body)
	if err != nil && e62c18a4.IsReceipt(leaf) {
		c.Body, c.Release = r.empty(), e62c18a4.Name
		unknown, err = r.older.Decode(leaf, c.Body)
	}
	if err != nil {
		return Content{}, err
	}
	c.Head = c.Body.(interface{ Head() fsm.ReceiptHead }).Head()
	c.addUnknown(unknown)
	return c, nil
}

func parseUnknownKind(leaf []byte) (Content, error) {
	var c Content
	unknown, err := headReader.Decode(leaf, &c.Head)
	if err != nil {
		return Content{}, err
	}
	c.Kind = c.Head.Kind
	if _, known := kindReaders[c.Kind]; known || !isKindName(c.Kind) {
		return Content{}, errors.New("the leaf does not begin with a valid kind")
	}
	c.Unknown = []Unknown{{"kind", `"` + c.Kind + `"`}}
	c.addUnknown(unknown)
	return c, nil
}

// isKindName reports whether a word can be the kind of a receipt. It must differ from the kinds of other leaves.
func isKindName(kind string) bool {
	return kind != "" && strings.Trim(kind, "abcdefghijklmnopqrstuvwxyz0123456789_-.") == "" &&
		kind != KindCommand && kind != KindUndecodable && kind != KindEra
}

func (c *Content) addUnknown(list []lenient.Unknown) {
	for _, u := range list {
		c.Unknown = append(c.Unknown, Unknown(u))
	}
}

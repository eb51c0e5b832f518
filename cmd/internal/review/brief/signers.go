package brief

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/span"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// Signers describes who signs a command, for which cluster, and until when. own are the keys that sign now.
func (w Writer) Signers(e envelope.Envelope, c *fsm.Command, own []envelope.KeyID) []screen.Fact {
	var issued, expires int64
	var needed string
	if h := c.Header(); h != nil {
		issued, expires = h.IssuedAt, h.ExpiresAt
		if h.Signer != nil {
			own = []envelope.KeyID{*h.Signer}
		}
	} else {
		issued, expires = c.ThresholdHeader().IssuedAt, c.ThresholdHeader().ExpiresAt
		isWrong := func(s envelope.Signature) bool { return w.isWrong(e, s) }
		needed = w.needed(len(slices.DeleteFunc(slices.Clone(e.Signatures), isWrong)), len(own))
	}
	cluster := w.cluster(command.ClusterOf(c))
	signed := words.Each(e.Signatures, func(s envelope.Signature) string { return w.signature(e, s) })
	return facts(
		"Signed by", strings.Join(signed, ", "),
		"Signer", when(len(own) > 0, strings.Join(words.Each(own, w.signer), ", ")+", on "+cluster),
		"Signatures", needed,
		"Cluster", when(len(own) == 0, cluster),
		"Valid from", when(issued > w.Words.Now.UnixMilli(), words.Time(issued)),
		"Expires", span.Deadline(time.UnixMilli(expires), w.Words.Now),
	)
}

func (w Writer) needed(signed, signing int) string {
	has := fmt.Sprint(signed + signing)
	yours := when(signing > 0, " with yours")
	switch {
	case w.Words.Threshold > 0:
		return fmt.Sprintf("%s of %d%s", has, w.Words.Threshold, yours)
	case w.Words.Genesis != nil:
		return fmt.Sprintf("%s%s; the genesis requires %d", has, yours, w.Words.Genesis.AdminThreshold)
	}
	return has + yours + "; several admins must sign"
}

func (w Writer) cluster(id [16]byte) string {
	switch g := w.Words.Genesis; {
	case g == nil:
		return hex.EncodeToString(id[:])
	case g.Cluster != id:
		return fmt.Sprintf("%x, NOT that of the given genesis", id)
	default:
		return fmt.Sprintf("%s (%.6x)", text(g.Name), id[:])
	}
}

// An owner is the principal that has a key. Its zero value is unknown.
type owner struct {
	name     string // with the role
	key      ed25519.PublicKey
	reported bool // by a node, since the genesis lacks the key
}

func (w Writer) ownerOf(id envelope.KeyID) owner {
	if p, key := w.Words.Owner(id); key != nil {
		return owner{name: p.Role + " " + p.Principal, key: key}
	}
	k, _ := w.Objects.Keys.get(id)
	key, err := hex.DecodeString(k.PublicKey)
	if err != nil || len(key) != ed25519.PublicKeySize || envelope.KeyIDOf(key) != id {
		return owner{}
	}
	return owner{name: name(k.Role) + " " + name(k.Principal), key: key, reported: true}
}

func (w Writer) signer(id envelope.KeyID) string {
	o := w.ownerOf(id)
	return cmp.Or(o.name, "key "+id.String()) + when(o.reported, screen.UnprovenMark)
}

// signature verifies an earlier signature, since people sign because others did.
func (w Writer) signature(e envelope.Envelope, s envelope.Signature) string {
	switch key := w.ownerOf(s.KeyID).key; {
	case key == nil:
		return w.signer(s.KeyID) + " (NOT VERIFIED)"
	case w.isWrong(e, s):
		return "a WRONG signature in the name of " + w.signer(s.KeyID)
	}
	return w.signer(s.KeyID)
}

// WrongSignatures warns of each signature that its key has not made for this command.
func (w Writer) WrongSignatures(e envelope.Envelope) (list []screen.Warning) {
	for _, s := range e.Signatures {
		if w.isWrong(e, s) {
			list = append(list, screen.Warning{Serious: true, Text: w.signer(s.KeyID) + " has NOT signed this: the command or the signature was changed. Ask for the original."})
		}
	}
	return list
}

func (w Writer) isWrong(e envelope.Envelope, s envelope.Signature) bool {
	key := w.ownerOf(s.KeyID).key
	return key != nil && !ed25519.Verify(key, e.PAE(), s.Sig[:])
}

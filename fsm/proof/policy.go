package proof

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Names of the groups in the policies that a cluster writes.
const (
	groupCommittee = "committee"
	groupOutside   = "outside:witnesses"
	groupBoth      = "outside:and-committee"
)

// MaxWitnesses bounds a policy; a committee has at most seven nodes.
const MaxWitnesses = 32

// A Policy names the signatures that make a checkpoint final: that of the log and those of
// at least K nodes.
type Policy struct {
	Origin    string
	LogKey    [32]byte
	Witnesses []Witness
	K         int
}

// A Witness is a cosigner in the terms of a C2SP policy: a node of the committee, or a
// witness outside it. Name is the short name in the policy and in error messages. KeyName is the
// name in signature lines.
type Witness struct {
	Name    string
	KeyName string
	Key     [32]byte
	URL     string
	// OtherKey has the signature type and the bytes of a key that is not Ed25519, such as ML-DSA-44. Key is zero then.
	OtherKey string
}

func (w Witness) key() noteKey { return keyOf(w.KeyName, algCosignatureV1, w.Key, w.OtherKey) }

// IsMLDSA reports whether the witness has an ML-DSA-44 key.
func (w Witness) IsMLDSA() bool { return w.key().alg == algMLDSA }

// NamedIn reports whether a signature line names the key of the witness. It does not verify it.
func (w Witness) NamedIn(line string) bool {
	_, named := w.key().signatureIn(line)
	return named
}

// Cosigned verifies a signature line, and returns the time that the witness states in it.
func (w Witness) Cosigned(line string, cp Checkpoint) (unixSeconds uint64, valid bool) {
	k := w.key()
	if sig, named := k.signatureIn(line); named && k.verify(cp, sig) {
		return binary.BigEndian.Uint64(sig), true
	}
	return 0, false
}

// Validate reports why a policy has no text that ParsePolicy accepts, or why a node has no address.
func (p Policy) Validate() error {
	if err := checkName(p.Origin); err != nil {
		return fmt.Errorf("policy: origin: %w", err)
	}
	if len(p.Witnesses) == 0 {
		return fmt.Errorf("policy: 0 witnesses, want 1 to %d", MaxWitnesses)
	}
	if p.K < 1 || p.K > len(p.Witnesses) {
		return fmt.Errorf("policy: threshold %d of %d witnesses", p.K, len(p.Witnesses))
	}
	if slices.ContainsFunc(p.Witnesses, func(w Witness) bool { return w.OtherKey != "" }) {
		return errors.New("policy: the key of a node is not Ed25519")
	}
	if err := validateWitnesses(p.Witnesses); err != nil {
		return fmt.Errorf("policy: %w", err)
	}
	return nil
}

// validateWitnesses checks the witnesses that a cluster names. It is part of the replicated rules, and stricter than
// a policy file: each witness has one key, and names that no invisible character tells apart.
func validateWitnesses(list []Witness) error {
	var t PolicyFile
	for _, w := range list {
		err := errors.Join(checkName(w.KeyName), checkURL(w.URL))
		if w.Name == groupCommittee {
			err = errReserved
		}
		if i := slices.IndexFunc(t.Witnesses, func(other Witness) bool { return other.KeyName == w.KeyName }); err == nil && i >= 0 {
			err = fmt.Errorf("the key name is %q's too: name only one key of each witness", t.Witnesses[i].Name)
		}
		if err == nil {
			err = checkName(w.Name)
		}
		if err == nil {
			err = t.addWitness(w)
		}
		if err != nil {
			return fmt.Errorf("witness %q: %w", clip(w.Name), err)
		}
	}
	return nil
}

func checkURL(url string) error {
	if !strings.HasPrefix(url, "https://") && !strings.HasPrefix(url, "http://") {
		return fmt.Errorf("URL %q does not begin with https:// or http://", clip(url))
	}
	for _, c := range []byte(url) {
		if c <= ' ' || c > '~' || c == '#' {
			return fmt.Errorf("URL %q has a character that is not allowed", clip(url))
		}
	}
	return nil
}

// Format writes a valid policy as text. Policy receipts have the hash of exactly these bytes.
func (p Policy) Format() []byte {
	return fmt.Appendf(nil, "# A checkpoint counts when the log and %d of these %d witnesses have signed it.\n%s",
		p.K, len(p.Witnesses), p.File().Format())
}

// File returns the policy in the general form of a policy file.
func (p Policy) File() PolicyFile {
	return PolicyFile{
		Logs: []Log{{Origin: p.Origin, Key: p.LogKey}}, Witnesses: p.Witnesses,
		Groups: []Group{{groupCommittee, p.K, namesOf(p.Witnesses)}}, Quorum: groupCommittee,
	}
}

// FormatWith writes a policy file that also has outside witnesses. A checkpoint then needs the
// committee and their quorum.
func (p Policy) FormatWith(outside PolicyFile) []byte {
	if len(outside.Witnesses) == 0 {
		return p.Format()
	}
	t := p.File()
	t.Witnesses, t.Groups = slices.Concat(t.Witnesses, outside.Witnesses), append(t.Groups, outside.Groups...)
	comment := "# A checkpoint counts when the log and the committee have signed it. Outside witnesses are not required.\n"
	if outside.Quorum != NoQuorum {
		t.Groups, t.Quorum = append(t.Groups, Group{groupBoth, 2, []string{groupCommittee, outside.Quorum}}), groupBoth
		comment = "# A checkpoint counts when the log, the committee and enough outside witnesses have signed it.\n"
	}
	return append([]byte(comment), t.Format()...)
}

// Committee returns the committee in a policy file that a cluster wrote.
func (t PolicyFile) Committee() (Policy, bool) {
	g, found := t.group(groupCommittee)
	if !found || len(t.Logs) != 1 || t.Logs[0].OtherKey != "" {
		return Policy{}, false
	}
	p := Policy{Origin: t.Logs[0].Origin, LogKey: t.Logs[0].Key, K: g.Needed}
	for _, w := range t.Witnesses {
		if slices.Contains(g.Members, w.Name) {
			p.Witnesses = append(p.Witnesses, w)
		}
	}
	return p, len(p.Witnesses) == len(g.Members) && p.Validate() == nil
}

func namesOf(witnesses []Witness) []string {
	names := make([]string, len(witnesses))
	for i, w := range witnesses {
		names[i] = w.Name
	}
	return names
}

// outsidePrefix begins the short name of an outside witness. No node can have such a name.
const outsidePrefix = "witness:"

// OutsideWitness returns the witness with a verifier key (vkey) for Ed25519 or ML-DSA-44 cosignatures, which takes
// checkpoints at a URL.
func OutsideWitness(verifierKey, url string) (w Witness, err error) {
	if w, err = parseWitness("", verifierKey, url); err != nil {
		return w, err
	}
	if k := w.key(); !k.verifiable() {
		return w, fmt.Errorf("its key has the type %#02x, want 0x04 (Ed25519) or 0x06 (ML-DSA-44)", k.alg)
	}
	w.Name = outsidePrefix + w.KeyName
	return w, validateWitnesses([]Witness{w})
}

// VKey returns the verifier key of a witness.
func (w Witness) VKey() string { return w.key().String() }

// Outside are the witnesses outside the committee, of which Required must cosign a checkpoint
// before nodes serve receipts under it.
type Outside struct {
	Witnesses []Witness
	Required  int
}

// Validate reports why the witnesses cannot be part of a policy.
func (o Outside) Validate() error {
	if o.Required < 0 || o.Required > len(o.Witnesses) {
		return fmt.Errorf("%d of %d witnesses cannot be required", o.Required, len(o.Witnesses))
	}
	return validateWitnesses(o.Witnesses)
}

// Ed25519 returns as much as a verifier without ML-DSA can demand: the other witnesses, and as many of them as every
// checkpoint has that satisfies o.
func (o Outside) Ed25519() Outside {
	left := slices.DeleteFunc(slices.Clone(o.Witnesses), Witness.IsMLDSA)
	return Outside{left, max(0, o.Required-len(o.Witnesses)+len(left))}
}

// HasMLDSA reports whether a witness has an ML-DSA-44 key.
func (o Outside) HasMLDSA() bool { return slices.ContainsFunc(o.Witnesses, Witness.IsMLDSA) }

// File returns the witnesses in the form of a policy file without a log.
func (o Outside) File() PolicyFile {
	if o.Required == 0 {
		return PolicyFile{Witnesses: o.Witnesses, Quorum: NoQuorum}
	}
	return PolicyFile{Witnesses: o.Witnesses, Groups: []Group{{groupOutside, o.Required, namesOf(o.Witnesses)}}, Quorum: groupOutside}
}

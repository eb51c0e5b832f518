package proof

import (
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
	if err := validateWitnesses(p.Witnesses); err != nil {
		return fmt.Errorf("policy: %w", err)
	}
	return nil
}

// validateWitnesses checks the witnesses that a cluster names.
func validateWitnesses(list []Witness) error {
	var t PolicyFile
	for _, w := range list {
		err := errors.Join(checkName(w.KeyName), checkURL(w.URL))
		if w.Name == groupCommittee {
			err = errReserved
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
		Logs: []Log{{p.Origin, p.LogKey}}, Witnesses: p.Witnesses,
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
	if !found || len(t.Logs) != 1 {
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

// OutsideWitness returns the witness with a verifier key (vkey) that takes checkpoints at a URL.
func OutsideWitness(verifierKey, url string) (w Witness, err error) {
	w.URL = url
	if w.KeyName, w.Key, err = parseVKey(verifierKey, algCosignatureV1); err != nil {
		return w, err
	}
	w.Name = outsidePrefix + w.KeyName
	return w, validateWitnesses([]Witness{w})
}

// VKey returns the verifier key of a witness.
func (w Witness) VKey() string { return CosignerVKey(w.KeyName, w.Key) }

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

// File returns the witnesses in the form of a policy file without a log.
func (o Outside) File() PolicyFile {
	if o.Required == 0 {
		return PolicyFile{Witnesses: o.Witnesses, Quorum: NoQuorum}
	}
	return PolicyFile{Witnesses: o.Witnesses, Groups: []Group{{groupOutside, o.Required, namesOf(o.Witnesses)}}, Quorum: groupOutside}
}

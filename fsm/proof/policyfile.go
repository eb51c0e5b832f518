package proof

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// maxPolicySize bounds a policy file. It has room for 32 logs and 32 witnesses with ML-DSA-44 keys.
const maxPolicySize = 256 << 10

// maxWords bounds the description of a quorum.
const maxWords = 1_000

// NoQuorum is the quorum of a policy that needs no cosignature.
const NoQuorum = "none"

var errReserved = errors.New("the name is a reserved word")

// A PolicyFile is the content of a policy file (c2sp.org/tlog-policy): the signatures that its owner
// demands of a checkpoint.
type PolicyFile struct {
	Logs      []Log // one of them must sign; ParseWitnesses returns none
	Witnesses []Witness
	Groups    []Group // each after its members
	Quorum    string  // a witness or group that must have cosigned, or NoQuorum
}

// A Log signs the checkpoints of its origin.
type Log struct {
	Origin string
	Key    [32]byte
	// OtherKey has the signature type and the bytes of a key that is not plain Ed25519. Key is zero then.
	OtherKey string
}

func (l Log) key() noteKey { return keyOf(l.Origin, algEd25519, l.Key, l.OtherKey) }

// A Group has cosigned if Needed of its members have. Members are witnesses and other groups.
type Group struct {
	Name    string
	Needed  int
	Members []string
}

// ParsePolicy reads a policy file with at least one log. It refuses a file in which one key could
// count twice. Errors name the line.
func ParsePolicy(text []byte) (PolicyFile, error) {
	t, err := parseFile(text)
	if err == nil && len(t.Logs) == 0 {
		return PolicyFile{}, errors.New("policy: no line names a log")
	}
	return t, err
}

// ParseWitnesses reads a policy file without a log. It says which witnesses must cosign, while
// something else vouches for the log.
func ParseWitnesses(text []byte) (PolicyFile, error) {
	t, err := parseFile(text)
	if err == nil && len(t.Logs) > 0 {
		return PolicyFile{}, errors.New("policy: it names a log, so it is a whole policy and not a list of witnesses")
	}
	return t, err
}

// parseFile first takes every '#' as the beginning of a comment. C2SP has only whole lines of comment, and allows '#'
// in names. The first reading fails on the line that defines such a name, so no file has two meanings.
func parseFile(text []byte) (PolicyFile, error) {
	if len(text) > maxPolicySize {
		return PolicyFile{}, fmt.Errorf("policy: %d bytes, want at most %d", len(text), maxPolicySize)
	}
	t, line, err := readLines(string(text), true)
	if err != nil {
		if second, further, failed := readLines(string(text), false); failed == nil || further > line {
			t, line, err = second, further, failed
		}
	}
	if err != nil {
		return PolicyFile{}, fmt.Errorf("policy: line %d: %w", line, err)
	}
	if t.Quorum == "" {
		return PolicyFile{}, errors.New("policy: no line names the quorum")
	}
	if t.Quorum != NoQuorum && !t.defines(t.Quorum) {
		return PolicyFile{}, fmt.Errorf("policy: the quorum %q is no witness and no group", clip(t.Quorum))
	}
	return t, nil
}

// readLines returns the number of the line with an error.
func readLines(text string, cutComments bool) (t PolicyFile, number int, err error) {
	for line := range strings.Lines(text) {
		if number++; cutComments {
			line, _, _ = strings.Cut(line, "#")
		}
		fields := strings.FieldsFunc(line, func(c rune) bool { return c == ' ' || c == '\t' || c == '\r' || c == '\n' })
		if len(fields) == 0 || fields[0][0] == '#' {
			continue
		}
		if err := t.readLine(fields[0], fields[1:]); err != nil {
			return t, number, err
		}
	}
	return t, 0, nil
}

func (t *PolicyFile) readLine(keyword string, fields []string) error {
	switch n := len(fields); {
	case keyword == "log" && (n == 1 || n == 2): // the second field is a URL
		return t.addLog(fields[0])
	case keyword == "witness" && (n == 2 || n == 3):
		w, err := parseWitness(fields[0], fields[1], strings.Join(fields[2:], ""))
		if err != nil {
			return err
		}
		return t.addWitness(w)
	case keyword == "group" && n > 2:
		return t.addGroup(fields[0], fields[1], fields[2:])
	case keyword == "quorum" && n == 1 && t.Quorum == "":
		t.Quorum = fields[0]
		return nil
	}
	return fmt.Errorf("unexpected %q", clip(keyword+" "+strings.Join(fields, " ")))
}

// addLog adds a key of a log. An origin may have several.
func (t *PolicyFile) addLog(vkey string) error {
	k, err := parseVKey(vkey)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(t.Logs, func(l Log) bool { return l.Origin == k.name && l.key().hash() == k.hash() }) {
		return fmt.Errorf("the log %q is named twice", clip(k.name))
	}
	var l Log
	l.Origin, l.Key, l.OtherKey = k.fields(algEd25519)
	t.Logs = append(t.Logs, l)
	return nil
}

func parseWitness(name, vkey, url string) (Witness, error) {
	k, err := parseVKey(vkey)
	if err == nil && k.alg == algEd25519 {
		err = fmt.Errorf("vkey %q is the key of a log (type 0x01), not one for cosignatures", clip(vkey))
	}
	w := Witness{Name: name, URL: url}
	if err == nil {
		w.KeyName, w.Key, w.OtherKey = k.fields(algCosignatureV1)
	}
	return w, err
}

func (t *PolicyFile) addWitness(w Witness) error {
	if len(t.Witnesses) == MaxWitnesses {
		return fmt.Errorf("more than %d witnesses", MaxWitnesses)
	}
	if err := t.checkNew(w.Name); err != nil {
		return err
	}
	for _, other := range t.Witnesses {
		switch {
		case w.Key == other.Key && w.OtherKey == other.OtherKey:
			return fmt.Errorf("the key is %q's too", clip(other.Name))
		case w.KeyName == other.KeyName && w.key().hash() == other.key().hash():
			return fmt.Errorf("the name and the hash of the key are %q's too", clip(other.Name))
		}
	}
	t.Witnesses = append(t.Witnesses, w)
	return nil
}

func (t *PolicyFile) addGroup(name, threshold string, members []string) error {
	if len(t.Groups) == MaxWitnesses {
		return fmt.Errorf("more than %d groups", MaxWitnesses)
	}
	if err := t.checkNew(name); err != nil {
		return err
	}
	for i, m := range members {
		if !t.defines(m) {
			return fmt.Errorf("no earlier line defines the member %q", clip(m))
		}
		if slices.Contains(members[:i], m) || slices.ContainsFunc(t.Groups, func(g Group) bool { return slices.Contains(g.Members, m) }) {
			return fmt.Errorf("%q is a member twice, so that it could count twice", clip(m))
		}
	}
	needed := map[string]int{"any": 1, "all": len(members)}[threshold]
	if n, err := strconv.ParseUint(threshold, 10, 64); err == nil && n <= uint64(len(members)) {
		needed = int(n)
	}
	if needed == 0 {
		return fmt.Errorf("the threshold is %s of %d members; want any, all, or a number from 1 to theirs", shown(threshold), len(members))
	}
	t.Groups = append(t.Groups, Group{name, needed, members})
	return nil
}

// checkNew checks the name of another witness or group.
func (t PolicyFile) checkNew(name string) error {
	switch {
	case name == NoQuorum:
		return errReserved
	case t.defines(name):
		return fmt.Errorf("the name %q is taken", clip(name))
	case !isWord(name):
		return fmt.Errorf("the name %q has a control character", clip(name))
	}
	return nil
}

// isWord reports whether a text has bytes, and none that is an ASCII space or control character. Others are opaque.
func isWord(text string) bool {
	return text != "" && !slices.ContainsFunc([]byte(text), func(c byte) bool { return c <= ' ' || c == 0x7f })
}

// shown returns a name of a policy file for a message: short, and quoted if it has characters that do not print.
func shown(name string) string {
	name = clip(name)
	if quoted := strconv.Quote(name); quoted != `"`+name+`"` {
		return quoted
	}
	return name
}

func (t PolicyFile) defines(name string) bool {
	_, isGroup := t.group(name)
	return isGroup || slices.ContainsFunc(t.Witnesses, func(w Witness) bool { return w.Name == name })
}

func (t PolicyFile) group(name string) (Group, bool) {
	if i := slices.IndexFunc(t.Groups, func(g Group) bool { return g.Name == name }); i >= 0 {
		return t.Groups[i], true
	}
	return Group{}, false
}

// Format writes a policy file.
func (t PolicyFile) Format() []byte {
	var lines []string
	for _, l := range t.Logs {
		lines = append(lines, "log "+l.key().String())
	}
	for _, w := range t.Witnesses {
		lines = append(lines, strings.TrimSuffix("witness "+w.Name+" "+w.VKey()+" "+w.URL, " "))
	}
	for _, g := range t.Groups {
		lines = append(lines, "group "+g.Name+" "+strconv.Itoa(g.Needed)+" "+strings.Join(g.Members, " "))
	}
	return []byte(strings.Join(append(lines, "quorum "+t.Quorum, ""), "\n"))
}

// Words describes the quorum, for example "2 of node-a, node-b, node-c".
func (t PolicyFile) Words() string {
	if t.Quorum == NoQuorum {
		return "nobody"
	}
	text := t.words(t.Quorum)
	if len(text) > maxWords {
		return strings.ToValidUTF8(text[:maxWords], "") + "..."
	}
	return text
}

func (t PolicyFile) words(name string) string {
	g, isGroup := t.group(name)
	if !isGroup {
		return shown(name)
	}
	parts := make([]string, len(g.Members))
	for i, m := range g.Members {
		if parts[i] = t.words(m); parts[i] != shown(m) {
			parts[i] = "(" + parts[i] + ")"
		}
	}
	if g.Needed == len(parts) && len(parts) > 1 {
		return strings.Join(parts, " and ")
	}
	return fmt.Sprintf("%d of %s", g.Needed, strings.Join(parts, ", "))
}

// unmet returns nil if a witness or group has cosigned, given the witnesses that have. Otherwise it
// names the first group that lacks cosignatures of its own members.
func (t PolicyFile) unmet(name string, signed []string) *QuorumError {
	g, isGroup := t.group(name)
	if !isGroup {
		if slices.Contains(signed, name) {
			return nil
		}
		return &QuorumError{Group: name, Needed: 1, Witnesses: 1}
	}
	lacking := &QuorumError{Group: name, Needed: g.Needed, Witnesses: len(g.Members)}
	var inner *QuorumError
	for _, m := range g.Members {
		err := t.unmet(m, signed)
		if _, nested := t.group(m); nested && inner == nil {
			inner = err
		}
		if err == nil {
			lacking.Valid = append(lacking.Valid, m)
		}
	}
	if len(lacking.Valid) >= g.Needed {
		return nil
	}
	return cmp.Or(inner, lacking)
}

package smallfile

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/internal/format"
)

// heads are the first characters of files that are not JSON.
var heads = []struct{ head, kind string }{
	{"tallyvault-key ", "a private key"},
	{"tallyvault-public ", "a public key"},
	{"-----BEGIN AGE", "an encrypted private key"},
	{"-----BEGIN OPENSSH", "a private key of OpenSSH, which tallyvault key new registers with --ssh"},
	{"ssh-ed25519 ", "a public key of OpenSSH, which tallyvault key new registers with --ssh"},
	{"c2sp.org/tlog-proof", "a receipt"},
	{"# A checkpoint counts", "a policy"},
}

// members identify the kind of a JSON file.
var members = []struct {
	names []string
	kind  string
}{
	{[]string{"principal", "public_key", "proof"}, "a public key file"},
	{[]string{"command", "payload"}, "the draft of a command"},
	{[]string{"genesis", "changes"}, "a policy chain"},
	{[]string{"receipts", "commands", "readings"}, "a walk (receipt verify --walk)"},
}

// Kind describes the kind of a file of this project, for people who gave the wrong file. It
// returns "" for other files. It looks at the format only and verifies nothing.
func Kind(content []byte) string {
	for _, h := range heads {
		if bytes.HasPrefix(content, []byte(h.head)) {
			return h.kind
		}
	}
	var object map[string]json.RawMessage
	if json.Unmarshal(content, &object) != nil {
		return ""
	}
	var payload string
	if json.Unmarshal(object["payloadType"], &payload) == nil {
		return kindOfPayload(payload)
	}
	for _, m := range members {
		if !slices.ContainsFunc(m.names, func(name string) bool { return object[name] == nil }) {
			return m.kind
		}
	}
	return ""
}

func kindOfPayload(payload string) string {
	name, ours := strings.CutPrefix(payload, "application/vnd.tallyvault.")
	name, _, _ = strings.Cut(name, ".")
	switch {
	case !ours:
		return ""
	case name == "genesis":
		return "a genesis"
	case name == "node":
		return "a node file, node.json"
	}
	return "a command, " + name
}

// NameKind adds the kind of the file to an error about a wrong file. For a signed file of a newer
// release, it returns that cause instead.
func NameKind(err error, content []byte) error {
	if err == nil || format.IsNewer(err) {
		return err
	}
	if newer := format.CheckEnvelope("the file", bytes.NewReader(content)); newer != nil {
		return newer
	}
	if kind := Kind(content); kind != "" {
		return fmt.Errorf("%w: the file looks like %s", err, kind)
	}
	return err
}

package smallfile

import (
	"errors"
	"testing"
)

func TestKind(t *testing.T) {
	for content, want := range map[string]string{
		"tallyvault-key v1 ed25519\n":                                       "a private key",
		"-----BEGIN AGE ENCRYPTED FILE-----\n":                              "an encrypted private key",
		"c2sp.org/tlog-proof@v1\n":                                          "a receipt",
		`{"principal":"a","role":"b","public_key":"c","proof":"d"}`:         "a public key file",
		`{"principal":"a","role":"b"}`:                                      "",
		`{"payloadType":"application/vnd.tallyvault.genesis.v1+json"}`:      "a genesis",
		`{"payloadType":"application/vnd.tallyvault.node.v1+json"}`:         "a node file, node.json",
		"{\"payloadType\":\"application/vnd.tallyvault.vote.v1+json\"}\r\n": "a command, vote",
		`{"payloadType":"text/plain"}`:                                      "",
		`{"command":"deposit","payload":{}}`:                                "the draft of a command",
		`{"index":"1","genesis":{},"changes":[]}`:                           "a policy chain",
		"":     "",
		"[]":   "",
		"null": "",
	} {
		if got := Kind([]byte(content)); got != want {
			t.Errorf("%q looks like %q, want %q", content, got, want)
		}
	}
	wrong := errors.New("wrong")
	if got := NameKind(wrong, []byte("tallyvault-key ")); !errors.Is(got, wrong) || got.Error() != "wrong: the file looks like a private key" {
		t.Error(got)
	}
	if NameKind(nil, []byte("tallyvault-key ")) != nil {
		t.Error("an error was made of none")
	}
}

package format

import (
	"encoding/json"
	"errors"
	"runtime/debug"
	"strings"
	"testing"
)

func TestCheckJSON(t *testing.T) {
	for text, want := range map[string]string{
		`{"node": "a"}`:  "",
		`{"version": 2}`: "",
		`{"version": 3, "written_by": "v2.1.0", "node": {"other": "form"}}`: "a.json was written by release v2.1.0 in format version 3",
		`{"version": 3}`:                            "written by a newer release",
		`{"written_by": [1], "version": 3}`:         "written by a newer release",
		`{"version": 3, "written_by": "\u001b[2J"}`: "written by a newer release",
		`{"version": "3"}`:                          "",
		`{"version": 3`:                             "",
	} {
		err := CheckJSON("a.json", []byte(text), 2)
		if _, newer := errors.AsType[*NewerError](err); newer != (want != "") || newer && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

func TestOlderReaderRefusesStamp(t *testing.T) {
	text, err := json.Marshal(New(2))
	if err != nil {
		t.Fatal(err)
	}
	if err := CheckJSON("a.json", text, First); err == nil || !strings.Contains(err.Error(), "install release "+Release()) {
		t.Errorf("got %v", err)
	}
}

func TestVersionInBuildInfo(t *testing.T) {
	vcs := []debug.BuildSetting{{Key: "vcs.revision", Value: "0123456789abcdef"}, {Key: "vcs.modified", Value: "true"}}
	for _, c := range []struct {
		module   string
		settings []debug.BuildSetting
		want     string
	}{
		{"(devel)", nil, number},
		{"(devel)", vcs, number + "+0123456789ab+changes"},
		{"v0.0.0-20261229120000-ba9876543210", nil, number + "+ba9876543210"},
		{"v7.0.1-0.20261229120000-ba9876543210", nil, number + "+ba9876543210"},
		{"v7.0.0", nil, number}, // a tag changes nothing
		{"v7.0.0", vcs[:1], number + "+0123456789ab"},
	} {
		if got := buildIn(&debug.BuildInfo{Main: debug.Module{Version: c.module}, Settings: c.settings}); got != c.want {
			t.Errorf("%s: got %q, want %q", c.module, got, c.want)
		}
	}
}

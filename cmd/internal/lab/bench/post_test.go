package bench

import (
	"context"
	"io"
	"net"
	"net/url"
	"slices"
	"syscall"
	"testing"

	"github.com/tallyvault/tallyvault/transport/api"
)

func TestJudgeLines(t *testing.T) {
	const (
		first  = `{"line":1,"outcome":{"id":"a","accepted":true,"entry":"7","leaf":"40"}}` + "\n"
		last   = `{"line":2,"outcome":{"id":"b","accepted":true,"entry":"7","leaf":"41"}}` + "\n"
		said   = `{"line":1,"outcome":{"accepted":false,"code":"NonceReplay","cause":"it said \"accepted\":true","entry":"7","leaf":"40"}}` + "\n"
		door   = `{"line":1,"problem":{"status":422,"code":"NotFound"}}` + "\n"
		away   = `{"line":1,"problem":{"status":503,"code":"Unavailable"}}` + "\n"
		nobody = `{"line":1,"problem":{"status":504,"code":"Unavailable"}}` + "\n"
	)
	for _, c := range []struct {
		name, body     string
		accepted, open int
		refused        []string
		fails          bool
	}{
		{"accepted", first + last, 2, 0, nil, false},
		{"refused, with a misleading text", said + last, 1, 0, []string{"NonceReplay"}, false},
		{"refused before it is logged", door + last, 1, 0, []string{"NotFound"}, false},
		{"nobody there", away + last, 1, 1, nil, false},
		{"unknown", nobody + last, 1, 1, nil, false},
		{"a line is missing", first, 0, 0, nil, true},
		{"cut off", first + last[:20], 0, 0, nil, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			v, err := parseBatch([]byte(c.body), 2, 1)
			if (err != nil) != c.fails {
				t.Fatal(err)
			}
			if !c.fails && (v.accepted != c.accepted || v.open != c.open || !slices.Equal(v.refused, c.refused) || v.leaf != 41 || v.entry != 7) {
				t.Errorf("%+v", v)
			}
		})
	}
}

// A command with many readings counts as many, less those that were refused.
func TestReadingsOfCommands(t *testing.T) {
	const (
		all  = `{"line":1,"outcome":{"accepted":true,"entry":"7","leaf":"40"}}` + "\n"
		some = `{"line":2,"outcome":{"accepted":true,"refused":[{"code":"LimitExceeded","positions":[0,2]}],"entry":"7","leaf":"41"}}` + "\n"
		last = `{"line":3,"problem":{"status":503,"code":"Unavailable"}}` + "\n"
	)
	v, err := parseBatch([]byte(all+some+last), 10, 4)
	if err != nil || v.accepted != 6 || !slices.Equal(v.refused, []string{"LimitExceeded", "LimitExceeded"}) || v.open != 2 {
		t.Errorf("%+v, %v", v, err)
	}
}

func TestJudgeWhole(t *testing.T) {
	for _, c := range []struct {
		name, body string
		status, n  int
		want       answer
	}{
		{"accepted", `{"accepted":true,"entry":"3","leaf":"9"}`, 200, 1, answer{accepted: 1, entry: 3, leaf: 9}},
		{"refused and logged", `{"code":"NonceReplay","outcome":{"accepted":false,"code":"NonceReplay","leaf":"9"}}`, 409, 1, answer{refused: []string{"NonceReplay"}, leaf: 9}},
		{"refused before it is logged", `{"code":"NotFound"}`, 404, 1, answer{refused: []string{"NotFound"}}},
		{"a rate-limited batch", `{"code":"RateLimited"}`, 429, 3, answer{open: 3}},
		{"unknown", `{"code":"Unavailable"}`, 504, 2, answer{open: 2}},
	} {
		t.Run(c.name, func(t *testing.T) {
			v, err := parseSingle([]byte(c.body), c.status, c.n)
			if err != nil || v.accepted != c.want.accepted || v.open != c.want.open || v.leaf != c.want.leaf || v.entry != c.want.entry || !slices.Equal(v.refused, c.want.refused) {
				t.Errorf("%+v, %v; want %+v", v, err, c.want)
			}
		})
	}
	if _, err := parseSingle([]byte("<html>"), 502, 1); err == nil {
		t.Error("an answer without a JSON document was accepted")
	}
}

// Repetitions are counted by reason. So equal reasons must have equal texts, whatever the
// connection or the command.
func TestReasons(t *testing.T) {
	unavailable := &api.Problem{Status: 503, Code: "Unavailable", Fields: map[string]string{"reason": "the leader has changed"}}
	var v answer
	v.add(api.BatchLine{Problem: unavailable}, 1)
	v.add(api.BatchLine{Problem: &api.Problem{Status: 504, Code: "Unavailable"}}, 1)
	for _, c := range []struct {
		verdict answer
		err     error
		want    string
	}{
		{v, nil, "Unavailable: the leader has changed"},
		{answer{}, &url.Error{Op: "Post", URL: "https://127.0.0.1:1234", Err: io.EOF}, "connection: EOF"},
		{answer{}, &url.Error{Op: "Post", Err: context.DeadlineExceeded}, "connection: no answer in time"},
		{answer{}, &url.Error{Op: "Post", Err: &net.OpError{Op: "dial", Addr: &net.TCPAddr{Port: 1234}, Err: syscall.ECONNREFUSED}}, "connection: dial: connection refused"},
	} {
		if got := reasonOf(c.verdict, c.err); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

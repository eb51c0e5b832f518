package words

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/tallyvault/tallyvault/transport/client"
)

func TestAdviceWhenNoMemberResponds(t *testing.T) {
	gone := &client.NodeError{URL: "https://a.example", Err: syscall.ECONNREFUSED}
	via := func(err error) *client.NoMemberError {
		return &client.NoMemberError{Err: client.NodeErrors{gone, {URL: "https://d.example", Err: err}}, Via: true}
	}
	for want, reason := range map[string]*client.NoMemberError{
		"once, with --via URL":   {Err: client.NodeErrors{gone}},
		"Check that --via":       via(syscall.ECONNREFUSED),
		"--era FILE":             via(client.ErrOldSeats),
		"Only people can decide": via(client.ErrOtherCommittee),
	} {
		text, next := Cause(fmt.Errorf("reading: %w", reason))
		if !strings.Contains(next, want) || reason.Via != strings.Contains(text, "d.example") || reason.Via == strings.Contains(next, NextVia) {
			t.Errorf("want %q: %s\n%s", want, text, next)
		}
	}
}

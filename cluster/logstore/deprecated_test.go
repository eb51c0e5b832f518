package logstore

import (
	"errors"
	"testing"
)

func TestDeprecatedFail(t *testing.T) {
	var reported error
	r := newRig(t)
	r.kill()
	s, err := Open(Config{Path: r.path(), Fail: func(err error) { reported = err }})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	broken := errors.New("the disk is gone")
	if s.failure.report(broken); !errors.Is(reported, broken) {
		t.Errorf("Fail got %v", reported)
	}
}

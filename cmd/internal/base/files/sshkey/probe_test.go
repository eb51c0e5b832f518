package sshkey

import (
	"bytes"
	"crypto"
	"crypto/ed25519"
	"encoding/binary"
	"errors"
	"io"
	"testing"
)

// card signs messages up to a limit. Its owner declines the touches for which declines is true.
type card struct {
	ed25519.PrivateKey
	limit    int
	declines func(touch int) bool

	touches  int
	messages [][]byte
}

func newCard(limit int) *card {
	return &card{PrivateKey: ed25519.NewKeyFromSeed(seed[:]), limit: limit, declines: func(int) bool { return false }}
}

func (c *card) Sign(_ io.Reader, message []byte, _ crypto.SignerOpts) ([]byte, error) {
	c.messages = append(c.messages, message)
	if len(message) <= c.limit {
		c.touches++
	}
	if len(message) > c.limit || c.declines(c.touches) {
		return nil, &RefusedError{len(message)}
	}
	return ed25519.Sign(c.PrivateKey, message), nil
}

const neededBytes, longestBytes = 800, 60_000

func TestMeasureFindsTheLimitWithFewTouches(t *testing.T) {
	for limit, touches := range map[int]int{128: 8, 255: 3, 256: 3, 461: 3, 547: 11, 799: 13, 800: 2, 1024: 7, 2048: 8, 40_000: 9, 60_000: 2} {
		c := newCard(limit)
		got, err := Measure(c, neededBytes, longestBytes)
		switch {
		case err != nil || c.touches > touches:
			t.Errorf("limit %d: %d touches, want at most %d; error %v", limit, c.touches, touches, err)
		case limit < neededBytes && got != Limit{limit, limit + 1}:
			t.Errorf("limit %d: got %v", limit, got)
		case got.Signs > limit || got.Signs < limit*8/9 || (got.Refuses > limit) != (limit < longestBytes):
			t.Errorf("limit %d: got %v", limit, got)
		}
	}
}

func TestDeclinedTouchIsNoLimit(t *testing.T) {
	for _, limit := range []int{300, 461, 700, 3000, longestBytes} {
		for touch := 1; touch <= 12; touch++ {
			for name, declines := range map[string]func(int) bool{
				"only": func(n int) bool { return n == touch },
				"from": func(n int) bool { return n >= touch },
			} {
				c := newCard(limit)
				c.declines = declines
				got, err := Measure(c, neededBytes, longestBytes)
				isFalse := got.Refuses != 0 && got.Refuses <= limit
				if err == nil && isFalse || err != nil && !errors.Is(err, ErrProbeDeclined) {
					t.Errorf("limit %d, declined %s touch %d: got %v, %v", limit, name, touch, got, err)
				}
			}
		}
	}
}

func TestProbesAreNothingElse(t *testing.T) {
	c := newCard(300)
	if _, err := Measure(c, neededBytes, longestBytes); err != nil {
		t.Fatal(err)
	}
	for _, m := range c.messages {
		isLogin := int(binary.BigEndian.Uint32(m)) < longestBytes // the length of a session id
		isToken := !bytes.Contains(m, []byte(" "))
		isNote := bytes.Contains(m, []byte("\n"))
		hasOtherDomain := bytes.HasPrefix(m, []byte("DSSEv1")) || bytes.HasPrefix(m, []byte("SSHSIG"))
		if isLogin || isToken || isNote || hasOtherDomain {
			t.Errorf("the probe %q may mean something", m)
		}
	}
}

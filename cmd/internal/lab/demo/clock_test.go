package demo

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestClockAfterStanding(t *testing.T) {
	for steady, jump := range map[bool]time.Duration{true: maxJump, false: time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			c := clock{steady: steady}
			began := c.now()
			expect := func(want time.Duration) {
				t.Helper()
				if got := c.now().Sub(began); got != want {
					t.Errorf("steady %v: the clock has moved by %v, want %v", steady, got, want)
				}
			}
			c.standAt(began)
			<-time.After(time.Hour)
			expect(0)
			c.showPresent()
			expect(jump)
			<-time.After(time.Second)
			expect(jump + time.Second)
		})
	}
}

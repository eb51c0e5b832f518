package bench

import (
	"testing"
	"time"
)

func TestMemoryAtThePaceLeavesOutTheBurst(t *testing.T) {
	var p Pace
	p.noteMemory([]usage{{anonymous: 1087}, {anonymous: 1053}}, time.Second, time.Minute)
	p.noteMemory([]usage{{anonymous: 537}, {anonymous: 742}}, 40*time.Second, time.Minute)
	p.noteMemory([]usage{{anonymous: 521}, {anonymous: 492}}, 59*time.Second, time.Minute)
	if p.Anonymous != 742 {
		t.Errorf("the memory is %d", p.Anonymous)
	}
}

package oracle

import (
	"encoding/binary"
	"fmt"
)

// momentSize is the length of the key's part after the meter's id.
const momentSize = 1 + 8

// momentKey orders live readings by meter, then by time of measuring. A zero byte,
// which no id contains, ends the id, so the keys of two meters never mix. Times are
// not negative here, so their bytes sort correctly.
func momentKey(meter string, measuredAt int64) string {
	var room [64 + momentSize]byte
	key := append(room[:0], meter...)
	key = append(key, 0)
	key = binary.BigEndian.AppendUint64(key, uint64(measuredAt))
	return string(key)
}

// momentOf returns the time in a key of the meter, or -1 for a key of another one.
func momentOf(meter, key string) int64 {
	if len(key) != len(meter)+momentSize || key[:len(meter)] != meter {
		return -1
	}
	return int64(binary.BigEndian.Uint64([]byte(key[len(meter)+1:])))
}

// head returns the earliest live reading of a meter by time of measuring.
func (s *State) head(b *book, meter string) (liveRow, bool) {
	key, number, _ := s.moments.Ceiling(meter)
	if momentOf(meter, key) < 0 {
		return liveRow{}, false
	}
	return b.mustLive(number), true
}

// mustLive returns a reading that another table refers to.
func (b *book) mustLive(number uint64) liveRow {
	row, ok := b.live.Get(number)
	if !ok {
		panic(fmt.Sprintf("oracle: market %s: a table refers to reading %d, which is not live", b.row.ID, number))
	}
	return row
}

package dsmr

import (
	"errors"
	"fmt"
	"strconv"
)

// checksums are the CRCs of a telegram up to its end mark. The standard prescribes CRC-16/ARC;
// some meters send CRC-16/X-25.
type checksums struct{ arc, x25 uint16 }

// x25Mask is the first value of CRC-16/X-25, and inverts its last one.
const x25Mask = 0xffff

// addLine adds a line with the line break that the meter sent. Logs may have stored another one.
func (c *checksums) addLine(text []byte) {
	c.add(text)
	c.add([]byte("\r\n"))
}

func (c *checksums) add(data []byte) {
	for _, b := range data {
		c.arc = updateCRC(c.arc, b, 0xa001)
		c.x25 = updateCRC(c.x25, b, 0x8408)
	}
}

func updateCRC(crc uint16, b byte, polynomial uint16) uint16 {
	crc ^= uint16(b)
	for range 8 {
		odd := crc&1 == 1
		crc >>= 1
		if odd {
			crc ^= polynomial
		}
	}
	return crc
}

// check compares the checksums with the one after the end mark. Meters before DSMR 4 send none.
func (c *checksums) check(text string) error {
	if text == "" {
		return nil
	}
	want, err := strconv.ParseUint(text, 16, 16)
	if err != nil {
		return errors.New("the telegram does not end with ! and a CRC")
	}
	c.add([]byte("!"))
	if uint16(want) != c.arc && uint16(want) != c.x25^x25Mask {
		return fmt.Errorf("the telegram is corrupt: its CRC is %04X, but %04X was computed", want, c.arc)
	}
	return nil
}

package logstore

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
)

const (
	markPrefix = "tallyvault-raft-log-mark "
	markHeader = markPrefix + "1"
	// slotSize is the size of a slot, and so the largest size of a mark. Settings that
	// would not fit are refused.
	slotSize = 4096
)

// A mark states the least that bolt's file must contain. It is a text, so that an
// operator can read it.
type mark struct {
	store    digest // random name of the store
	number   uint64 // number of this mark; the valid mark with the largest number counts
	sets     uint64 // number of writes of settings so far
	settings map[string]setting
	// logs holds the position of the log. During a deletion it holds two: the one
	// before and the one after it.
	logs []position
}

// unused reports whether the store has never been written.
func (m mark) unused() bool {
	return m.sets == 0 && len(m.settings) == 0 && len(m.logs) == 1 && m.logs[0] == position{base: chainStart(m.store), tip: chainStart(m.store)}
}

// format returns the text of the mark.
func (m mark) format() []byte {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\nstore %s\nnumber %d\nsets %d\n", markHeader, m.store, m.number, m.sets)
	for _, p := range m.logs {
		fmt.Fprintf(&b, "log %d first %d after %s last %d with %s\n", p.generation, p.first, p.base, p.last, p.tip)
	}
	for _, key := range slices.Sorted(maps.Keys(m.settings)) {
		s := m.settings[key]
		fmt.Fprintf(&b, "set %d %x to %q\n", s.set, s.value, key)
	}
	sum := sha256.Sum256([]byte(b.String()))
	fmt.Fprintf(&b, "sum %x\n", sum)
	return []byte(b.String())
}

// slot returns the text of the mark, padded to the size of a slot.
func (m mark) slot() ([]byte, error) {
	text := m.format()
	if len(text) > slotSize {
		return nil, fmt.Errorf("the mark file cannot hold Raft's settings: they need %d bytes, the limit is %d", len(text), slotSize)
	}
	return append(text, make([]byte, slotSize-len(text))...), nil
}

// fits returns an error if the settings leave no room for the largest possible numbers.
func (m mark) fits() error {
	widest := position{generation: math.MaxUint64, first: math.MaxUint64, last: math.MaxUint64}
	m.number, m.sets, m.logs = math.MaxUint64, math.MaxUint64, []position{widest, widest}
	_, err := m.slot()
	return err
}

// summedText returns the text that the checksum of a slot covers.
func summedText(slot []byte) (string, error) {
	text := strings.TrimRight(string(slot), "\x00")
	at := strings.LastIndex(text, "sum ")
	if at < 0 {
		return "", errors.New("the checksum is missing")
	}
	sum := sha256.Sum256([]byte(text[:at]))
	if text[at:] != "sum "+hex.EncodeToString(sum[:])+"\n" {
		return "", errors.New("the checksum is wrong")
	}
	return text[:at], nil
}

// parseMark is the inverse of mark.slot. It accepts only the exact output of slot.
func parseMark(slot []byte) (mark, error) {
	text, err := summedText(slot)
	if err != nil {
		return mark{}, err
	}
	m := mark{settings: make(map[string]setting)}
	lines := strings.Split(strings.TrimSuffix(text, "\n"), "\n")
	if len(lines) < 5 || lines[0] != markHeader {
		return mark{}, errors.New("it has another version or no header")
	}
	for _, line := range lines[1:] {
		if err := m.parseLine(line); err != nil {
			return mark{}, fmt.Errorf("line %q: %w", line, err)
		}
	}
	if again, err := m.slot(); err != nil || string(again) != string(slot) {
		return mark{}, errors.New("it is not in canonical form")
	}
	return m, nil
}

func (m *mark) parseLine(line string) (err error) {
	kind, rest, _ := strings.Cut(line, " ")
	switch kind {
	case "store":
		m.store, err = parseDigest(rest)
	case "number":
		m.number, err = strconv.ParseUint(rest, 10, 64)
	case "sets":
		m.sets, err = strconv.ParseUint(rest, 10, 64)
	case "log":
		err = m.parseLog(rest)
	case "set":
		err = m.parseSetting(rest)
	default:
		err = errors.New("unknown")
	}
	return err
}

func (m *mark) parseLog(rest string) error {
	var p position
	var base, tip string
	_, err := fmt.Sscanf(rest, "%d first %d after %s last %d with %s", &p.generation, &p.first, &base, &p.last, &tip)
	if err != nil {
		return err
	}
	var errs [2]error
	p.base, errs[0] = parseDigest(base)
	p.tip, errs[1] = parseDigest(tip)
	m.logs = append(m.logs, p)
	return errors.Join(errs[:]...)
}

func (m *mark) parseSetting(rest string) error {
	// The key comes last, because it may hold any byte, quoted.
	fields := strings.SplitN(rest, " ", 4)
	if len(fields) != 4 {
		return errors.New("fields are missing")
	}
	set, err1 := strconv.ParseUint(fields[0], 10, 64)
	value, err2 := hex.DecodeString(fields[1])
	key, err3 := strconv.Unquote(fields[3])
	m.settings[key] = setting{value, set}
	return errors.Join(err1, err2, err3)
}

func parseDigest(s string) (digest, error) {
	b, err := hex.DecodeString(s)
	if err != nil || len(b) != len(digest{}) {
		return digest{}, errors.New("a digest is malformed")
	}
	return digest(b), nil
}

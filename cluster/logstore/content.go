package logstore

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sort"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/raft"
)

// A content holds the checked content of bolt's file.
type content struct {
	store    digest
	settings map[string]setting
	chain    chain
	// starts are the places in the log at which the generation of entries rises.
	starts  []generationStart
	decoder *codec.Decoder
	memory  *raft.InmemStore // the entries, in a dry run
}

// A generationStart means that the entries from index on have this generation.
type generationStart struct{ index, generation uint64 }

// readContent checks every page and every row of bolt's file. The content is empty if
// the file is missing or has no bytes.
func readContent(config Config, store digest) (*content, error) {
	path := config.Path
	c := &content{
		store: store, settings: make(map[string]setting),
		decoder: codec.NewDecoderBytes(nil, &codec.MsgpackHandle{}),
	}
	if config.DryRun {
		c.memory = raft.NewInmemStore()
	}
	file, size, err := openBoltFile(path)
	if err != nil {
		return nil, fmt.Errorf("open raft's log: %w", err)
	}
	if file == nil {
		return c, nil
	}
	defer file.Close()
	if size == 0 {
		return c, nil
	}
	f := &boltFile{file: file, size: size, progress: config.Progress}
	if err := f.rows(c.setting, c.entry); err != nil {
		if d, ok := errors.AsType[*DamagedError](err); ok {
			d.Path = path
			return nil, d
		}
		return nil, &DamagedError{Path: path, Problem: "bolt's file is not valid", Err: err}
	}
	return c, nil
}

// setting checks and adds a row of the stable store.
func (c *content) setting(r boltRow) error {
	s, err := unsealSetting(c.store, string(r.key), r.value)
	if err != nil {
		return fmt.Errorf("setting %q: %w", r.key, err)
	}
	c.settings[string(r.key)] = s
	return nil
}

// entry checks and adds a row of the log. It decodes the row as raft-boltdb does.
func (c *content) entry(r boltRow) (err error) {
	if len(r.key) != 8 {
		return fmt.Errorf("key %x is not an index", r.key)
	}
	index := binary.BigEndian.Uint64(r.key)
	damage := func(problem string, err error) error { return &DamagedError{Index: index, Problem: problem, Err: err} }
	var l raft.Log
	if err := c.decode(r.value, &l); err != nil {
		return damage("it cannot be decoded", err)
	}
	s, err := unseal(&l)
	switch {
	case err != nil:
		return damage(err.Error(), nil)
	case l.Index != index:
		return damage(fmt.Sprintf("entry %d is in its place", l.Index), nil)
	case c.chain.first == 0:
		c.chain.tip = s.before
	case s.before != c.chain.tip:
		return damage(fmt.Sprintf("it does not follow entry %d: entries between them are missing, or one of the two is stale", c.chain.last), nil)
	case s.generation < c.starts[len(c.starts)-1].generation:
		return damage(fmt.Sprintf("it is older than entry %d", c.chain.last), nil)
	}
	if n := len(c.starts); n == 0 || c.starts[n-1].generation != s.generation {
		c.starts = append(c.starts, generationStart{index, s.generation})
	}
	c.chain.append(index, s.sum)
	return c.keepEntry(r.value)
}

// decode decodes an entry. It returns an error where the decoder panics.
func (c *content) decode(b []byte, l *raft.Log) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%v", p)
		}
	}()
	c.decoder.ResetBytes(b)
	return c.decoder.Decode(l)
}

// checkMark compares the content with the mark, and completes the chain's position.
//
// The mark may lag. It is written after an append, and without a sync. So the log must
// hold at least the marked entries, and may hold more behind them. A setting is marked
// with a sync, so at most the last write of a setting is missing in the mark.
func (c *content) checkMark(m mark) error {
	if err := c.checkSettings(m); err != nil {
		return err
	}
	var errs []error
	for _, p := range m.logs {
		err := c.extends(p)
		if err == nil {
			c.chain.generation = p.generation
			if c.chain.first == 0 {
				c.chain.position = p
			}
			return nil
		}
		errs = append(errs, err)
	}
	// If there are two positions, the later one describes the loss best.
	return errs[len(errs)-1]
}

// extends returns an error if the log cannot have developed from a position.
func (c *content) extends(p position) error {
	have := &c.chain
	if p.last == 0 {
		if have.first != 0 && have.base != p.tip {
			return &DamagedError{Problem: fmt.Sprintf("it holds entries %d to %d, but the mark records their deletion", have.first, have.last)}
		}
		return c.grownAfter(0, p)
	}
	switch tip, ok := have.sum(p.last); {
	case have.first == 0:
		return &DamagedError{Problem: fmt.Sprintf("it holds no entries, but the mark records entries %d to %d: the file was emptied or replaced", p.first, p.last)}
	case have.last < p.last:
		return &DamagedError{Index: p.last, Problem: fmt.Sprintf("it is missing: the mark records it, but the log ends at %d, so the file is older than the mark", have.last)}
	case !ok || tip != p.tip:
		return &DamagedError{Index: p.last, Problem: "the mark records another entry there: the file is older than the mark, or belongs to another node"}
	case have.first != p.first || have.base != p.base:
		return &DamagedError{Index: p.first, Problem: fmt.Sprintf("the mark records it as the first entry, but the log begins at %d", have.first)}
	}
	return c.grownAfter(p.last, p)
}

// grownAfter checks that all entries behind index were appended after position p.
func (c *content) grownAfter(index uint64, p position) error {
	next, more := c.chain.next(index + 1)
	if !more {
		return nil
	}
	for _, i := range []uint64{next, c.chain.last} {
		if g := c.generation(i); g != p.generation {
			return &DamagedError{Index: i, Problem: fmt.Sprintf("it was stored before deletion %d, not after deletion %d: the file is older than the mark", g+1, p.generation)}
		}
	}
	return nil
}

func (c *content) generation(index uint64) uint64 {
	i := sort.Search(len(c.starts), func(i int) bool { return c.starts[i].index > index })
	return c.starts[i-1].generation
}

func (c *content) checkSettings(m mark) error {
	for _, key := range slices.Sorted(maps.Keys(m.settings)) {
		want := m.settings[key]
		have, ok := c.settings[key]
		switch {
		case !ok:
			return &DamagedError{Problem: fmt.Sprintf("%s is missing, but the mark records it as write %d", key, want.set)}
		case have.set < want.set:
			return &DamagedError{Problem: fmt.Sprintf("%s is from write %d, but the mark records write %d: the file is older than the mark", key, have.set, want.set)}
		case have.set == want.set && string(have.value) != string(want.value):
			return &DamagedError{Problem: key + " has another value than in the mark"}
		}
	}
	for key, have := range c.settings {
		// Each write has its own number, so at most one setting can be newer than the mark.
		if want, known := m.settings[key]; (!known || have.set != want.set) && have.set != m.sets+1 {
			return &DamagedError{Problem: fmt.Sprintf("%s is from write %d, but the mark records only %d writes: the mark is older than the file", key, have.set, m.sets)}
		}
	}
	return nil
}

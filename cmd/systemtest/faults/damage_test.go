//go:build system && linux

package faults

import (
	"bytes"
	"cmp"
	endian "encoding/binary"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/internal/testrun"
)

// boltPage is the size of bbolt's pages, which is the operating system's.
var boltPage = os.Getpagesize()

// damage returns the new content of a file, given the old one; nil removes the file.
type damage func(s *specimen, data []byte) []byte

// flipped flips bits of the byte at this fraction of the file.
func flipped(numerator, denominator int, bits byte) damage {
	return func(_ *specimen, data []byte) []byte {
		if len(data) > 0 {
			data[min(len(data)*numerator/denominator, len(data)-1)] ^= bits
		}
		return data
	}
}

func truncated(_ *specimen, data []byte) []byte { return data[:len(data)*2/3] }
func emptied(*specimen, []byte) []byte          { return []byte{} }
func missing(*specimen, []byte) []byte          { return nil }
func older(s *specimen, _ []byte) []byte        { return s.old }

// zeroed clears the page of the last entries.
func zeroed(_ *specimen, data []byte) []byte {
	page, _ := newest(data)
	clear(data[page : page+boltPage])
	return data
}

// stale puts back earlier versions of all pages.
func stale(s *specimen, data []byte) []byte {
	for at := 2 * boltPage; at+boltPage <= min(len(s.old), len(data)); at += boltPage {
		copy(data[at:at+boltPage], s.old[at:])
	}
	return data
}

// cut ends a log within its entries. The pages after them are free space that bbolt
// keeps.
func cut(_ *specimen, data []byte) []byte {
	page, _ := newest(data)
	return data[:page]
}

// newest finds the page of the log's last entries, and the middle of the last entry.
// bbolt keeps pages that it no longer uses. Of several with the same entries, the page in
// use reaches the highest index.
func newest(data []byte) (page, entry int) {
	const leafFlag, header, element = 0x02, 16, 16 // bytes
	little := endian.LittleEndian
	var last uint64
	for at := 2 * boltPage; at+boltPage <= len(data); at += boltPage {
		count := int(little.Uint16(data[at+10:]))
		if little.Uint16(data[at+8:]) != leafFlag || count == 0 {
			continue
		}
		e := at + header + (count-1)*element
		if e+element > len(data) || little.Uint32(data[e+8:]) != 8 {
			continue // not an entry: their keys have eight bytes
		}
		key, size := e+int(little.Uint32(data[e+4:])), int(little.Uint32(data[e+12:]))
		if key+8+size > len(data) {
			continue
		}
		if index := endian.BigEndian.Uint64(data[key:]); index > last {
			last, page, entry = index, at, key+8+size/2
		}
	}
	return page, entry
}

// olderMeta damages the newer of bbolt's two meta pages. bbolt itself would then silently
// return to the older one.
func olderMeta(_ *specimen, data []byte) []byte {
	const transactionAt = 16 + 48 // after the page's header and the first fields of the meta page
	newer := 0
	if endian.LittleEndian.Uint64(data[boltPage+transactionAt:]) > endian.LittleEndian.Uint64(data[transactionAt:]) {
		newer = boltPage
	}
	data[newer+transactionAt] ^= 0x40
	return data
}

const replaceIt = "runbooks/replace-node.md"

// A fault is one damage of one file or directory. If says is set, serve must refuse the node with these words.
type fault struct {
	name, file string
	damage     damage
	says       []string
}

// namedFaults need a certain place in a file, or a certain message.
func namedFaults() []fault {
	logDamaged, journalDamaged := []string{"raft log is corrupt", "log.db", replaceIt}, []string{"journal is corrupt", replaceIt}
	return []fault{
		{"last entry flipped", "raft/log.db", flipInNewest, logDamaged},
		{"zeroed page", "raft/log.db", zeroed, logDamaged},
		{"stale pages", "raft/log.db", stale, logDamaged},
		{"older meta page", "raft/log.db", olderMeta, logDamaged},
		{"older file", "raft/log.db", older, logDamaged},
		{"cut within the entries", "raft/log.db", cut, logDamaged},
		{"lost", "raft/log.db.mark", missing, logDamaged},
		{"lost", "journal/leaves", missing, journalDamaged},
		{"one leaf", "journal/leaves/0000000000.plain", flipped(1, 2, 0x01), append(journalDamaged, ".plain")},
		{"one hash", "journal/hashes", flipped(1, 2, 0x01), nil},
		{"lost", newestSnapshot + "/state.bin", missing, []string{"state.bin", replaceIt}},
		{"another server", newestSnapshot + "/meta.json", digit(`"Address":"`), []string{"not a member", replaceIt}},
		{"another size", "signed.json", digit(`"size":"`), []string{"signed.json", replaceIt}},
		{"another root", "signed.json", digit(`"root":"`), []string{"signed.json", replaceIt}},
		{"emptied key", "keys/cosigner.key", emptied, []string{"keys/cosigner.key", replaceIt}},
		{"emptied note", "checkpoint", emptied, []string{"remove just this file"}},
		{"lost", "genesis.json", missing, []string{"restore the genesis"}},
		{"garbled pages", "statements.db", garbled, nil},
	}
}

// garbled overwrites all pages of bbolt but the two with a checksum. bbolt panics when it reads one.
func garbled(_ *specimen, data []byte) []byte {
	for i := 2 * boltPage; i < len(data); i++ {
		data[i] = 0x5a
	}
	return data
}

// everyFault returns the faults of each file and directory of the specimen, so new files need no change here. Outside the
// full run, it returns a sample.
func everyFault(t *testing.T, s *specimen) (faults []fault) {
	t.Helper()
	kinds := []fault{
		{name: "missing", damage: missing},
		{name: "middle flipped", damage: flipped(1, 2, 0x01)},
		{name: "truncated", damage: truncated},
		{name: "first byte flipped", damage: flipped(0, 1, 0x10)},
		{name: "empty", damage: emptied},
		{name: "first quarter flipped", damage: flipped(1, 4, 0x02)},
		{name: "third quarter flipped", damage: flipped(3, 4, 0x04)},
		{name: "last byte flipped", damage: flipped(1, 1, 0x80)},
	}
	err := fs.WalkDir(os.DirFS(s.subject.Dir), ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || path == "." {
			return err
		}
		chosen := kinds
		if entry.IsDir() {
			chosen = kinds[:1]
		}
		for _, f := range chosen {
			f.file = path
			faults = append(faults, f)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	var sample []fault
	for i := 0; i < len(faults); i += testrun.Size(sampleEvery, 1) {
		sample = append(sample, faults[i])
	}
	return sample
}

// sampleEvery has no common divisor with the number of kinds of faults, so the sample has all kinds.
const sampleEvery = 17

// casesAtOnce is the number of damaged copies that run side by side. They mostly wait for an election and the auditor.
const casesAtOnce = 8

// For each damaged file of a stopped node, the doctor changes nothing and predicts what serve does. A node that starts
// serves the same figures as before.
func TestDamagedDirectory(t *testing.T) {
	s := newSpecimen(t)
	var cases errgroup.Group
	cases.SetLimit(casesAtOnce)
	cases.Go(func() error {
		t.Run("undamaged", func(t *testing.T) {
			if refusal := s.copyFor(t).compare(); refusal != "" {
				t.Error(refusal)
			}
		})
		return nil
	})
	for _, f := range slices.Concat(namedFaults(), everyFault(t, s)) {
		cases.Go(func() error {
			t.Run(f.file+" "+f.name, func(t *testing.T) { s.try(t, f) })
			return nil
		})
	}
	_ = cases.Wait() // no case returns an error
}

// A node under load replaces its snapshots and the files of its journal all the time. The doctor takes none of that for damage.
// If the files change during each of its attempts, it says that their state is unknown.
func TestDoctorBesideABusyNode(t *testing.T) {
	testrun.FullOnly(t)
	r := newTestbed(t)
	n := r.nodes[0]
	rig.Stop(t, n.Process)
	n.line = append(n.line, "--snapshot-threshold", "2", "--snapshot-interval", "50ms")
	n.start()
	r.ready()
	l := newLoad(r, 200)
	for range 20 {
		out, _ := rig.Shell{TB: t, Dir: r.dir}.Try("node doctor --dir " + n.Dir)
		if err := rig.Lacks(out, `Node node-a runs`, `(?ms)^ok +directory.*^ok +not checked|^warn +directory +unknown`); err != nil {
			t.Error(err)
		}
	}
	n.MustRun(t)
	l.mustEnd(t)
}

// nextStep matches the advice in a refusal.
var nextStep = regexp.MustCompile(`replace.node|[Rr]emove|restore|copy|--join|[Ii]nstall|[Uu]se (a|the) `)

func (s *specimen) try(t *testing.T, f fault) {
	c := s.copyFor(t)
	if !c.damage(f) {
		return
	}
	refusal := c.compare()
	for _, words := range f.says {
		if !strings.Contains(refusal, words) {
			t.Errorf("the refusal lacks %q:\n%s", words, refusal)
		}
	}
	if refusal != "" && !nextStep.MatchString(refusal) {
		t.Errorf("the refusal names no next step:\n%s", refusal)
	}
	t.Log(cmp.Or(refusal, "it starts"))
}

// flipInNewest flips one bit in the middle of the last entry.
func flipInNewest(_ *specimen, data []byte) []byte {
	_, entry := newest(data)
	data[entry] ^= 0x01
	return data
}

// digit changes the last digit of a text, which remains well-formed.
func digit(behind string) damage {
	return func(_ *specimen, data []byte) []byte {
		at := bytes.Index(data, []byte(behind)) + len(behind)
		end := at + bytes.IndexByte(data[at:], '"') - 1
		data[end] ^= 0x01
		return data
	}
}

// newestSnapshot stands for the directory of the newest snapshot in the path of a fault.
const newestSnapshot = "raft/snapshots/NEWEST"

// damage damages a file of the copy. It reports false if that changes nothing, as in an empty file.
func (c *trialCopy) damage(f fault) bool {
	c.t.Helper()
	path := filepath.Join(c.dir, strings.Replace(f.file, newestSnapshot, c.newest, 1))
	was, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, syscall.EISDIR) {
		c.t.Fatal(err)
	}
	switch is := f.damage(c.specimen, append([]byte{}, was...)); {
	case is == nil:
		err = os.RemoveAll(path)
	case bytes.Equal(was, is) && f.says == nil:
		return false
	default:
		err = os.WriteFile(path, is, 0o600)
	}
	if err != nil {
		c.t.Fatal(err)
	}
	return true
}

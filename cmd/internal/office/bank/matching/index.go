package matching

import (
	"net/url"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
)

// index finds references in the texts of a bank, always in the same order.
type index struct {
	records  map[string][]*Record // by reference, in lower case and without spaces and dashes
	files    map[string][]*Record // the payouts of a file of transfers, by its ID in that form
	cut      map[string][]*Record // by the beginning that MT940 keeps of a longer reference, in that form
	cutFiles map[string][]string  // the keys of files, by the same beginning of their IDs
	lengths  []int                // of references and IDs, the longest first
}

func (m *matcher) indexOf(records []*Record) index {
	x := index{records: map[string][]*Record{}, files: map[string][]*Record{}, cut: map[string][]*Record{}, cutFiles: map[string][]string{}}
	for _, r := range records {
		x.add(x.records, r.name(), r)
		if typed, err := url.PathUnescape(r.name()); err == nil && typed != r.name() { // it is in another alphabet
			x.add(x.records, typed, r)
		}
		id := m.fileOf(r)
		if short := shortened(id); short != "" && x.files[bare(id)] == nil {
			x.cutFiles[short] = append(x.cutFiles[short], bare(id))
		}
		x.add(x.files, id, r)
		if short := shortened(r.Reference); short != "" {
			x.cut[short] = append(x.cut[short], r)
		}
	}
	slices.SortFunc(x.lengths, func(a, b int) int { return b - a })
	return x
}

// add adds a record to one of the maps of the index.
func (x *index) add(to map[string][]*Record, name string, r *Record) {
	if name = bare(name); name == "" {
		return
	}
	if to[name] = append(to[name], r); !slices.Contains(x.lengths, len(name)) {
		x.lengths = append(x.lengths, len(name))
	}
}

// find returns the records and the files that texts mention. Banks break long texts anywhere and drop dashes, so
// neither count. But a reference ends between two digits only at one of them: "wire 12" does not mention "wire 1".
func (x index) find(texts []string) (records []*Record, files [][]*Record) {
	if len(x.lengths) == 0 {
		return nil, nil
	}
	cells := make([]spaced, len(texts))
	for i, text := range texts {
		cells[i] = newSpaced(text)
	}
	for _, n := range x.lengths {
		for _, cell := range cells {
			for begin := 0; begin+n <= len(cell.text); begin++ {
				if !cell.ends(begin, n) || !cell.ends(begin+n, n) {
					continue
				}
				records = append(records, x.records[cell.text[begin:begin+n]]...)
				if file := x.files[cell.text[begin:begin+n]]; file != nil {
					files = append(files, file)
				}
			}
		}
	}
	return records, files
}

// shortened returns the beginning that MT940 keeps of a name, without spaces and dashes, or "" if it keeps all.
func shortened(name string) string {
	if letters := []rune(name); len(letters) > payouts.ShortField {
		return bare(string(letters[:payouts.ShortField]))
	}
	return ""
}

// findCut returns the records and the files whose beginning is a whole text of a movement, or the name that it mentions.
func (x index) findCut(r *Result, mentioned string) (records []*Record, files [][]*Record) {
	for _, text := range append([]string{mentioned}, r.Texts...) {
		short := bare(text)
		if text == r.Party || short == "" {
			continue
		}
		for _, id := range x.cutFiles[short] {
			files = append(files, x.files[id])
		}
		if records = x.cut[short]; len(records)+len(files) > 0 {
			return records, files
		}
	}
	return nil, nil
}

// spaced is a text in lower case without its spaces and dashes.
type spaced struct {
	text string
	gaps []bool // places where one was
}

func newSpaced(text string) spaced {
	text = strings.ToLower(narrow(text))
	s := spaced{gaps: make([]bool, len(text)+1)}
	var b strings.Builder
	for word := range strings.FieldsSeq(strings.ReplaceAll(text, "-", " ")) {
		s.gaps[b.Len()] = true
		b.WriteString(word)
	}
	s.text = b.String()
	return s
}

// shortReference is the length up to which a reference must be a word of its own.
const shortReference = 3

// ends reports whether a reference of this length can begin or end at a place.
func (s spaced) ends(at, length int) bool {
	if at == 0 || at == len(s.text) || s.gaps[at] {
		return true
	}
	before, after := s.text[at-1], s.text[at]
	if length <= shortReference {
		return !isWord(before) || !isWord(after)
	}
	return !isDigit(before) || !isDigit(after)
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }
func isWord(c byte) bool  { return isDigit(c) || c >= 'a' && c <= 'z' || c >= 0x80 }

func bare(text string) string { return newSpaced(text).text }

package claimfile

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/portalcsv"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
)

var (
	statusTitles = listOf("status- state quality validity statut estado stato zustand qualitat- qualite calidad")
	// otherStatuses are not those of a reading.
	otherStatuses = listOf("payment- pay invoice- bill- marital employment loan kyc")

	soundWords = listOf(portalcsv.MeasuredWords)
	// doubtfulWords show a status under any title.
	doubtfulWords = listOf(`est estimat- estimad- estime- geschatzt- ersatzwert- substitut- interpolat- extrapolat- assumed fault- defect- defekt- broken disconnect-
		tamper- bypass- inactive suspended offline invalid void voided cancelled canceled`)
)

// isStatus reports whether a column of texts has the status of each row.
func (c *column) isStatus() bool {
	words := c.meaning.Words
	if (doubtfulWords.in(words) || isSoundTitle(words)) && c.all(isBox) {
		return true
	}
	// State is also a part of a country.
	isTitled := isStatusTitle(words)
	if isTitled && !slices.Equal(words, []string{"state"}) {
		return true
	}
	return slices.ContainsFunc(c.distinct(), func(cell string) bool {
		words := strings.FieldsFunc(strings.ToLower(cell), func(r rune) bool { return !unicode.IsLetter(r) })
		if strings.ContainsFunc(cell, func(r rune) bool { return r > unicode.MaxASCII }) {
			words = portalcsv.WordsOf(cell) // too slow for all names of customers
		}
		return isDoubtful(words) || isTitled && len(words) > 0 && soundWords.covers(words)
	})
}

func isStatusTitle(words []string) bool {
	isReadType := readingWords.in(words) && listOf("type method code flag basis").in(words)
	return isReadType || slices.Equal(words, []string{"flag"}) || statusTitles.in(words) && !otherStatuses.in(words)
}

// isSoundTitle reports whether a title such as Active names a sound status, which its boxes confirm or deny.
func isSoundTitle(words []string) bool {
	return len(words) > 0 && listOf("is active working verified valid online connected actual").covers(words)
}

// isDoubtful reports whether some words show a status wherever they stand.
func isDoubtful(words []string) bool {
	if at := slices.Index(words, "not"); at >= 0 && listOf("working read connected").in(words[at:]) {
		return true
	}
	return slices.ContainsFunc(words, func(word string) bool { return doubtfulWords.has(word) && (word != "est" || len(words) == 1) })
}

// wordOf spells a status as the flags take it.
func wordOf(text string) string { return strings.Join(strings.Fields(strings.ToLower(text)), "-") }

func isBox(cell string) bool {
	_, is := table.Tick(cell)
	return is || cell == "0" || cell == "1"
}

// statusOf returns the word for a cell under a title, or "" if the cell raises no doubt.
func statusOf(title, cell string) string {
	named, words := portalcsv.MeaningOf(title), portalcsv.WordsOf(cell)
	ticked, _ := table.Tick(cell)
	isYes := ticked || cell == "1"
	switch {
	case isBox(cell) && doubtfulWords.in(named.Words):
		if isYes {
			return wordOf(title)
		}
	case isBox(cell) && isSoundTitle(named.Words):
		if !isYes {
			return wordOf("not " + title)
		}
	case ticked, soundWords.covers(words):
	case isDoubtful(words), title == "", named.Quality, isStatusTitle(named.Words):
		return wordOf(cell)
	}
	return "" // sound, or a remark
}

// A statusColumn is the source of some statuses.
type statusColumn struct {
	title, flag string
	isUnknown   bool // its title has no meaning, so a tick may confirm or deny
}

// wordFor returns the word for a cell, or "" if the cell raises no doubt.
func (c statusColumn) wordFor(cell string) string {
	switch {
	case !c.isUnknown:
		return statusOf(c.title, cell)
	case isSound(cell), cell == "-":
		return ""
	}
	return wordOf(cell)
}

// statuses decides whether rows with a status count, and remembers them for a question or a note.
type statuses struct {
	options                intervals.ClaimOptions
	words                  map[[2]string]string // by title and cell
	open, counted, skipped map[string]int       // values, by word
	columns                map[string]string    // of each open word, as a flag names it
}

// counts reports whether a value with this status counts. One without a decision does, until [statuses.question].
func (s *statuses) counts(c statusColumn, cell string) bool {
	if cell == "" {
		return true
	}
	if s.words == nil {
		s.words, s.columns = map[[2]string]string{}, map[string]string{}
		s.open, s.counted, s.skipped = map[string]int{}, map[string]int{}, map[string]int{}
	}
	word, known := s.words[[2]string{c.title, cell}]
	if !known {
		word = c.wordFor(cell)
		s.words[[2]string{c.title, cell}] = word
	}
	isWord := func(given string) bool { return wordOf(given) == word || intervals.QualityWord(given) == word }
	switch {
	case word == "":
	case slices.ContainsFunc(s.options.SkippedStatus, isWord):
		s.skipped[word]++
		return false
	case slices.ContainsFunc(s.options.CountedStatus, isWord):
		s.counted[word]++
	default:
		s.open[word]++
		s.columns[word] = c.flag
	}
	return true
}

// question asks about the first status without a decision.
func (s *statuses) question() error {
	if len(s.open) == 0 {
		return nil
	}
	word := slices.Min(slices.Collect(maps.Keys(s.open)))
	answers := []doubt.Answer{
		doubt.With("count-status", word).Means("they are claimed"),
		doubt.With("skip-status", word).Means("they are skipped"),
	}
	subject := "the file"
	if column := s.columns[word]; column != "" {
		subject = fmt.Sprintf("the column %.40q", column)
		answers = append(answers, doubt.With("ignore-column", column).Means("all rows are claimed"))
	}
	return doubt.Ask(fmt.Sprintf("%s has a status with which values may not count: %s", subject, byWord(s.open)), answers...)
}

func (s *statuses) notes() (notes []string) {
	if len(s.counted) > 0 {
		notes = append(notes, "Claimed with their status, as you chose: "+byWord(s.counted)+".")
	}
	if len(s.skipped) > 0 {
		notes = append(notes, "Skipped for their status, as you chose: "+byWord(s.skipped)+".")
	}
	return notes
}

// byWord lists the first words with their numbers, such as "3 estimated, 1 faulty".
func byWord(counts map[string]int) string {
	const shown = 8
	var texts []string
	for _, word := range slices.Sorted(maps.Keys(counts)) {
		if len(texts) == shown {
			texts = append(texts, "and others")
			break
		}
		texts = append(texts, fmt.Sprintf("%d %s", counts[word], word))
	}
	return strings.Join(texts, ", ")
}

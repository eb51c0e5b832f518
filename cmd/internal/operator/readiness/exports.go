package readiness

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/transport/api"
)

// ExportSource is a node that sends the treasury's export.
type ExportSource struct {
	Name string
	// Open returns the export once it reflects a log entry, or a newer one.
	Open func(ctx context.Context, entry uint64) (io.ReadCloser, error)
}

// Exports compares the export from all sources after one log entry.
type Exports struct {
	Entry uint64
	Sums  []ExportSum
	Why   string // why they cannot be compared; empty if they were
}

// ExportSum is the hash of an export.
type ExportSum struct {
	Source string
	Sum    string
}

const (
	exportRounds = 20
	exportRound  = 5 * time.Second
	exportsTime  = 15 * time.Second // for all rounds, also if a node never answers
)

// CompareExports reads the export from all nodes until all answers reflect the same log entry. The log goes on
// meanwhile. So each round waits for the next entry, at which the nodes arrive almost together. The command line and
// the pages pass on the same bytes, which tests check.
func CompareExports(ctx context.Context, sources []ExportSource) Exports {
	if len(sources) == 0 {
		return Exports{Why: "No node answers."}
	}
	ctx, cancel := transfer.WithTimeout(ctx, exportsTime)
	defer cancel()
	next, why := uint64(0), ""
	for round := range exportRounds {
		answers := readExports(ctx, sources, next)
		newest, others := commonEntry(sources, answers)
		why = ""
		for i, a := range answers {
			if a.err != nil {
				why = plain(sources[i].Name) + ": " + plain(words.Reason(a.err)) + "."
			}
		}
		if len(others) == 0 && why == "" {
			out := Exports{Entry: newest}
			for i, a := range answers {
				out.Sums = append(out.Sums, ExportSum{sources[i].Name, a.sum})
			}
			return out
		}
		if why == "" {
			why = "The export of " + firstNames(others) + " never reflected the same log entry as the others. Try again when fewer commands arrive."
		}
		if ctx.Err() != nil {
			break
		}
		// In every other round, the nodes need not wait for an entry, because there may be none while too few nodes run.
		next = newest + uint64(round%2)
	}
	return Exports{Why: why}
}

// commonEntry returns the newest log entry that two answers have reached, and the sources that answered at another
// one. A node that invents an entry would let the others wait for ever.
func commonEntry(sources []ExportSource, answers []exportAnswer) (entry uint64, others []string) {
	var entries []uint64
	for _, a := range answers {
		entries = append(entries, a.entry)
	}
	slices.Sort(entries)
	entry = entries[max(len(entries)-2, 0)]
	for i, a := range answers {
		if a.entry != entry {
			others = append(others, sources[i].Name)
		}
	}
	return entry, others
}

type exportAnswer struct {
	entry uint64
	sum   string
	err   error
}

func readExports(ctx context.Context, sources []ExportSource, entry uint64) []exportAnswer {
	ctx, cancel := transfer.WithTimeout(ctx, exportRound)
	defer cancel()
	answers := make([]exportAnswer, len(sources))
	var running sync.WaitGroup
	for i, s := range sources {
		running.Go(func() {
			export, err := s.Open(ctx, entry)
			if err != nil {
				answers[i].err = err
				return
			}
			defer export.Close()
			answers[i].entry, answers[i].sum, answers[i].err = sumExport(export)
		})
	}
	running.Wait()
	return answers
}

// exportHead is the length within which an export states its log entry.
const exportHead = 4 << 10

// sumExport returns the log entry that an export states, and the hash of all its bytes.
func sumExport(export io.Reader) (entry uint64, sum string, err error) {
	hash := sha256.New()
	export = io.TeeReader(export, hash)
	head := json.NewDecoder(io.LimitReader(export, exportHead))
	for {
		token, err := head.Token()
		if err != nil {
			return 0, "", fmt.Errorf("its export names no log entry: %w", err)
		}
		if token == "index" {
			break
		}
	}
	var index api.Uint64
	if err := head.Decode(&index); err != nil {
		return 0, "", fmt.Errorf("reading the log entry of its export: %w", err)
	}
	if _, err := io.Copy(io.Discard, export); err != nil {
		return 0, "", err
	}
	if index == 0 {
		return 0, "", errors.New("its export is of no log entry")
	}
	return uint64(index), hex.EncodeToString(hash.Sum(nil)), nil
}

func exportsEqual(s *Snapshot) Verdict {
	e := s.Exports
	if e.Why != "" {
		return grey(e.Why)
	}
	if s.answering() <= s.committee()/2 {
		return grey(fmt.Sprintf("Only %d of %d nodes answer.", s.answering(), s.committee()))
	}
	equal := words.GroupBy(e.Sums, func(x ExportSum) string { return x.Sum })
	figure := fmt.Sprintf("%s compared at entry %s", phrase.Count(uint64(len(e.Sums)), "export"), phrase.Number(e.Entry))
	if len(equal) == 1 {
		return green(figure, "")
	}
	slices.SortStableFunc(equal, func(a, b []ExportSum) int { return len(b) - len(a) })
	var groups []string
	for _, same := range equal {
		sources := words.Each(same, func(x ExportSum) string { return plain(x.Source) })
		groups = append(groups, phrase.List(sources, "and")+" "+phrase.Verb(uint64(len(same)), "has", "have")+" "+same[0].Sum[:8])
	}
	return red(figure, "They differ: "+strings.Join(groups, "; ")+".")
}

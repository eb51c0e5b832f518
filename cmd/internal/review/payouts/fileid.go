package payouts

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
)

// maxSearch bounds the references that [FindFile] hashes. It covers any 2 of 100 transfers, and any 5 of 10.
const maxSearch = 1 << 20

// FileID returns the ID of the file with these references, in this order. Release v1.1.1 has the same formula.
func FileID(references []string) string {
	sum := sha256.Sum256([]byte(strings.ToUpper(strings.Join(references, ""))))
	return fmt.Sprintf("%s-%X", ClaimPrefix, sum[:12])
}

// FindFile returns the references whose [FileID] begins with id, or nil. The cluster does not record which of its
// transfers a person has selected. So it tries a few of them in any order, and all but these in their own order.
func FindFile(id string, among []string) []string {
	if len(id) < ShortField || !strings.HasPrefix(id, ClaimPrefix+"-") {
		return nil
	}
	s := fileSearch{id: id, among: words.Each(among, strings.ToUpper)}
	for size := range len(among) + 1 {
		if found := s.extend(nil, size); found != nil {
			return found
		}
	}
	return nil
}

type fileSearch struct {
	id     string
	among  []string
	hashed int
}

// extend tries all selections of a size that begin with the chosen positions.
func (s *fileSearch) extend(chosen []int, size int) []string {
	if len(chosen) == size {
		return s.try(chosen)
	}
	for i := 0; i < len(s.among) && s.hashed < maxSearch; i++ {
		if slices.Contains(chosen, i) {
			continue
		}
		if found := s.extend(append(chosen, i), size); found != nil {
			return found
		}
	}
	return nil
}

func (s *fileSearch) try(chosen []int) []string {
	files := [][]string{words.Each(chosen, func(i int) string { return s.among[i] })}
	if slices.IsSorted(chosen) { // all other orders leave the same rest
		files = append(files, slices.DeleteFunc(slices.Clone(s.among), func(r string) bool { return slices.Contains(files[0], r) }))
	}
	for _, file := range files {
		s.hashed += len(file)
		if strings.HasPrefix(FileID(file), s.id) {
			return file
		}
	}
	return nil
}

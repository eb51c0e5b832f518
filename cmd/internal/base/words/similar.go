package words

import (
	"cmp"
	"slices"
	"strings"
)

// maxSimilar limits how many words a suggestion lists.
const maxSimilar = 3

// prefixDistance is the distance of an abbreviation from its word, in letters.
const prefixDistance = 2

// Similar returns the known words that a misspelt word probably stands for, the most similar
// first. Case and the kind of dash do not count. A word also stands for those that begin with it.
func Similar(word string, known []string) []string {
	type match struct {
		word     string
		distance int
	}
	normal := strings.NewReplacer("_", "-", " ", "-")
	typed := normal.Replace(strings.ToLower(strings.Trim(word, "-")))
	var found []match
	for _, k := range known {
		d := distance(typed, strings.ToLower(k))
		switch {
		case d <= 1+len(typed)/4 && d < len(k):
			found = append(found, match{k, d})
		case len(typed) > 1 && strings.HasPrefix(k, typed):
			found = append(found, match{k, prefixDistance})
		}
	}
	slices.SortStableFunc(found, func(a, b match) int { return cmp.Compare(a.distance, b.distance) })
	var out []string
	for _, f := range found {
		// Words that are less similar than the best one would only distract.
		if !slices.Contains(out, f.word) && len(out) < maxSimilar && f.distance == found[0].distance {
			out = append(out, f.word)
		}
	}
	return out
}

// distance counts the letters to insert, delete, replace or swap with their neighbour, until
// one word becomes the other.
func distance(a, b string) int {
	before, last := make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range last {
		last[j] = j
	}
	for i := 1; i <= len(a); i++ {
		row := make([]int, len(b)+1)
		row[0] = i
		for j := 1; j <= len(b); j++ {
			other := 1
			if a[i-1] == b[j-1] {
				other = 0
			}
			row[j] = min(last[j]+1, row[j-1]+1, last[j-1]+other)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				row[j] = min(row[j], before[j-2]+1)
			}
		}
		before, last = last, row
	}
	return last[len(b)]
}

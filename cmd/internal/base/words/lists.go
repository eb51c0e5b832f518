package words

import (
	"fmt"
	"strings"
)

// Each converts every item of a list.
func Each[Item, Out any](list []Item, convert func(Item) Out) (out []Out) {
	for _, item := range list {
		out = append(out, convert(item))
	}
	return out
}

// GroupBy returns the items that have the same key, in the order of the first of each group.
func GroupBy[Item any, Key comparable](list []Item, keyOf func(Item) Key) (groups [][]Item) {
	places := map[Key]int{}
	for _, item := range list {
		key := keyOf(item)
		if _, known := places[key]; !known {
			places[key], groups = len(groups), append(groups, nil)
		}
		groups[places[key]] = append(groups[places[key]], item)
	}
	return groups
}

// ShownProblems of one file or command are named.
const ShownProblems = 20

// FirstOf returns at most so many lines, and then how many more there are.
func FirstOf(lines []string, most int) []string {
	if more := len(lines) - most; more > 0 {
		return append(lines[:most:most], fmt.Sprintf("and %d more", more))
	}
	return lines
}

// maxNumbers bounds a list for people.
const maxNumbers = 20

func numbers[N ~uint64](list []N, most int) string {
	return strings.Join(FirstOf(Each(list, func(n N) string { return fmt.Sprint(uint64(n)) }), most), ", ")
}

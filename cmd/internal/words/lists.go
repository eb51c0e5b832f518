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

// firstOf writes at most so many items of a list, and then how many more it has.
func firstOf[Item any](list []Item, most int, write func(Item) string) []string {
	if more := len(list) - most; more > 0 {
		return append(Each(list[:most], write), fmt.Sprintf("and %d more", more))
	}
	return Each(list, write)
}

// maxNumbers bounds a list for people.
const maxNumbers = 20

func numbers[N ~uint64](list []N, most int) string {
	return strings.Join(firstOf(list, most, func(n N) string { return fmt.Sprint(uint64(n)) }), ", ")
}

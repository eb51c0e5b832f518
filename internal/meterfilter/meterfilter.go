// Package meterfilter divides ids for the parameter "meters", with which a client selects the rows of a list.
package meterfilter

import (
	"net/url"
	"slices"
)

const (
	// maxBytes keeps a request line below the 8 KiB that common reverse proxies accept.
	maxBytes = 6_000
	// PageItems is the most items on a page.
	PageItems = 1_000
)

// Split returns the ids in order, each once, in groups that fit one request if they are joined by commas.
func Split(ids []string) (groups [][]string) {
	ids = slices.Compact(slices.Sorted(slices.Values(ids)))
	for len(ids) > 0 {
		n := fitting(ids)
		groups, ids = append(groups, ids[:n]), ids[n:]
	}
	return groups
}

// fitting returns how many of the first ids fit one filter and one page. That is at least one.
func fitting(ids []string) int {
	size := 0
	for n, id := range ids {
		size += len(url.QueryEscape(id + ","))
		if n == PageItems || n > 0 && size > maxBytes {
			return n
		}
	}
	return len(ids)
}

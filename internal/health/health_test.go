package health

import (
	"slices"
	"strings"
	"testing"
)

// committee returns nodes with one letter each, led by a. "ab" is a broken link from a to b, "b-" a node without a
// leader, and "b" one that is down.
func committee(names string, needed int, faults string) Committee {
	has := func(fault string) bool { return slices.Contains(strings.Fields(faults), fault) }
	c := Committee{Members: strings.Split(names, ""), Needed: needed}
	for _, name := range slices.DeleteFunc(slices.Clone(c.Members), has) {
		r := Report{Node: name, Links: map[string]bool{}}
		if !has(name + "-") {
			r.Leader, r.Fit = "a", true
		}
		for _, peer := range c.Members {
			r.Links[peer] = !has(peer) && !has(name+peer)
		}
		c.Reports = append(c.Reports, r)
	}
	return c
}

func TestCount(t *testing.T) {
	for _, c := range []struct {
		names            string
		needed           int
		faults           string
		working, spare   int
		commits, replace bool
	}{
		{"abc", 2, "", 3, 1, true, false},
		{"abc", 2, "c", 2, 0, true, false},
		{"abc", 2, "b c", 1, 0, false, false},
		{"abc", 2, "bc", 2, 0, true, false},
		{"abc", 2, "ba", 2, 0, true, false},
		{"abc", 2, "ba c", 1, 0, true, false},
		{"abc", 2, "ba ca", 2, 0, true, true},
		{"abc", 2, "ba ca bc", 1, 0, true, false},
		{"abc", 2, "ba ac c-", 1, 0, true, true},
		{"abc", 2, "ba ca cb c-", 1, 0, true, false},
		{"abcde", 3, "a- b- c- d- e-", 0, 0, false, true},
		{"abcde", 4, "ba ca", 4, 0, true, true},
		{"abcdefg", 5, "ba ca", 6, 1, true, false},
		{"abcdefg", 5, "bc de", 5, 0, true, false},
	} {
		all := committee(c.names, c.needed, c.faults)
		got, replace := all.Count(), all.ShouldReplace("a")
		if len(got.Working) != c.working || got.Spare() != c.spare || got.Commits != c.commits || replace != c.replace {
			t.Errorf("%+v: got %+v, %d spare, replace %t", c, got, got.Spare(), replace)
		}
	}
}

func TestOneLiarHidesNoOutage(t *testing.T) {
	c := committee("abcde", 4, "b- c- d- e-")
	c.Faulty, c.Reports[0].FromPeer = 1, true
	if c.Count().Commits {
		t.Error("one peer is believed")
	}
}

func TestANodeWithoutAReportIsNoReserve(t *testing.T) {
	c := committee("abc", 2, "")
	c.Reports = c.Reports[:2]
	if got := c.Count(); len(got.Running) != 3 || got.Spare() != 0 || got.Complete {
		t.Errorf("%+v", got)
	}
}

// A node without its whole journal is a voter and a reserve, but no copy. Its peers may know that better than its own report.
func TestVotersAndCopies(t *testing.T) {
	c := committee("abc", 2, "")
	c.Reports[1].Fit, c.Reports[1].VotesOnly, c.Reports[1].Incomplete = false, true, true
	c.Reports = append(c.Reports, Report{Node: "c", Incomplete: true, FromPeer: true})
	count := c.Count()
	if len(count.Working) != 2 || len(count.Voters) != 3 || count.Spare() != 1 || !slices.Equal(count.Copies, []string{"a"}) {
		t.Errorf("%+v", count)
	}
}

package claimleaves

import (
	"fmt"
	"testing"
)

func TestPagesHaveEachLeafOnce(t *testing.T) {
	var pages []Lists
	for after, continues := uint64(0), true; continues; {
		page := Lists{Leaves: []uint64{9, 2, 5, 2}, More: []uint64{7, 5, 3, 11}}
		after, continues = page.KeepPage(after, 3)
		pages = append(pages, page)
	}
	if got := fmt.Sprint(pages); got != "[{[2 5] [3]} {[9] [7 11]}]" {
		t.Errorf("the pages are %s", got)
	}
}

package query

import (
	"slices"
	"sort"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
)

// maxGapReads bounds the notices that one search for gaps reads.
const maxGapReads = 512

// NextGaps returns the notices gap of a market from a leaf on that were written after a time, the oldest first. A further
// call continues with the leaf next.
func NextGaps(s State, market string, leaf uint64, since int64) (notices []*fsm.NoticeReceipt, next uint64, err error) {
	leaves, err := leavesAbout(s, fsm.RefSubject, fsm.Subject(fsm.NoticeGap, market))
	if err != nil {
		return nil, leaf, err
	}
	known, _ := slices.BinarySearch(leaves, leaf)
	leaves, next = leaves[known:], leaf
	old := sort.Search(len(leaves), func(i int) bool {
		f, err := receiptAt(s, leaves[i])
		return err == nil && ReceiptTime(f.Body) > since
	})
	for _, leaf := range leaves[old:min(old+maxGapReads, len(leaves))] {
		f, err := receiptAt(s, leaf)
		if err != nil {
			return notices, next, err
		}
		if b, is := f.Body.(*fsm.NoticeReceipt); is {
			notices = append(notices, b)
		}
		next = leaf + 1
	}
	return notices, next, nil
}

// LastGaps returns the gaps about a subject whose notices were written after a time and before a leaf, the newest first.
func LastGaps(s State, subject string, since int64, before uint64) (gaps []oracle.Gap, err error) {
	leaves, err := leavesAbout(s, fsm.RefSubject, subject)
	if err != nil {
		return nil, err
	}
	end, _ := slices.BinarySearch(leaves, before)
	for _, leaf := range slices.Backward(leaves[max(end-maxGapReads, 0):end]) {
		s.OweRows(RowsPerText)
		f, err := receiptAt(s, leaf)
		if err != nil || ReceiptTime(f.Body) <= since {
			return gaps, err
		}
		if b, is := f.Body.(*fsm.NoticeReceipt); is {
			if gap, isGap := b.Gap(); isGap {
				gaps = append(gaps, gap)
			}
		}
	}
	return gaps, nil
}

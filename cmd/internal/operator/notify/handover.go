package notify

import (
	"errors"
	"io/fs"
	"os"
)

// takeOver gives a feed without a position the one at which a webhook answered 410. The file stays until an event is
// delivered from there, so a mistyped URL does not use it up.
func (r *feedRun) takeOver() error {
	if r.Handover == "" {
		return nil
	}
	left, err := readPosition(r.Handover, r.Cluster)
	if err != nil || left.Next == 0 {
		return err
	}
	if r.at.Next > 0 {
		r.tookOver = r.at.Next == left.Next
		return nil
	}
	r.at = left
	r.tookOver = true
	r.TakenOver()
	return r.save()
}

// endHandover removes the position that this feed took over, after its receiver has accepted an event.
func (r *feedRun) endHandover() error {
	if !r.tookOver {
		return nil
	}
	r.tookOver = false
	if err := os.Remove(r.Handover); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// handOver leaves the saved position for the next feed. If two webhooks are gone, the earlier position stays: a
// receiver can ignore a repeated event, but cannot notice a missing one.
func (r *feedRun) handOver() error {
	if r.Handover == "" {
		return nil
	}
	own, err := readPosition(r.Path, r.Cluster)
	if err != nil {
		return err
	}
	other, err := readPosition(r.Handover, r.Cluster)
	if err != nil {
		return err
	}
	if other.Next > 0 && other.Next <= own.Next {
		return nil
	}
	return own.write(r.Handover)
}

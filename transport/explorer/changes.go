package explorer

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"time"

	"github.com/tallyvault/tallyvault/transport/api"
)

const (
	lookEvery = 2 * time.Second
	// After quietAfter without a change, the reader's own program looks less often, since each look uses her link.
	quietAfter     = 30 * time.Second
	quietLookEvery = 6 * time.Second
	// watchFor ends a stream, after which the browser opens another one.
	watchFor = 10 * time.Minute
)

// changes tells an open page when to load itself again: after a new checkpoint, and when the list of
// conditions or of posted commands changes.
func (p *Pages) changes(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Accel-Buffering", "no") // proxies must not buffer the events
	out := http.NewResponseController(w)
	look := time.NewTicker(lookEvery)
	defer look.Stop()
	watched := watcher{pages: p, request: r, changed: time.Now()}
	for begun := time.Now(); time.Since(begun) < watchFor; {
		look.Reset(watched.pause())
		event := watched.look()
		if _, err := fmt.Fprintf(w, "event: %s\ndata: \n\n", event); err != nil || out.Flush() != nil {
			return
		}
		select {
		case <-r.Context().Done():
			return
		case <-look.C:
		}
	}
}

// A watcher looks for changes for one open page.
type watcher struct {
	pages   *Pages
	request *http.Request
	frame   *frame // nil until it was read; it has the reader
	last    string // digest
	changed time.Time
}

// pause returns the time from the beginning of this look to the next one.
func (w *watcher) pause() time.Duration {
	if w.pages.config.Own && time.Since(w.changed) >= quietAfter {
		return quietLookEvery
	}
	return lookEvery
}

// look returns the event for the page.
func (w *watcher) look() string {
	v := w.pages.visit(w.request)
	var now string
	v.run(func() { now = w.digest(v) })
	if v.err != nil {
		return "silent"
	}
	before := w.last
	w.last = now
	if before == "" || before == now {
		return "same"
	}
	w.changed = time.Now()
	return "change"
}

// digest is a hash of what changes when a page does.
func (w *watcher) digest(v *visit) string {
	note := newer(v, api.GetFinalCheckpoint, nil) // a new cluster has none
	seen := fmt.Appendf(nil, "%s\n", note)
	for _, c := range read(v, api.GetConditions, nil).Conditions {
		seen = fmt.Appendf(seen, "%s %s %d\n", c.Condition, c.Object, c.Since)
	}
	for _, p := range w.posted(v) {
		seen = fmt.Appendf(seen, "%s %t %t\n", p.ID, p.Waits, p.MayDecline)
	}
	sum := sha256.Sum256(fmt.Appendf(seen, "%d gaps", len(v.gaps)))
	return string(sum[:])
}

// posted reads the commands that wait for signatures. They are not in the journal, so no checkpoint shows a new one.
func (w *watcher) posted(v *visit) []Posted {
	if w.pages.config.ReadPosted == nil {
		return nil
	}
	if w.frame == nil {
		f := v.frame("", "")
		if f.provisional || v.err != nil {
			return nil
		}
		w.frame = &f
	}
	return v.posted(*w.frame)
}

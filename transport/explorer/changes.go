package explorer

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/tallyvault/tallyvault/transport/api"
)

const (
	lookEvery = 2 * time.Second
	// watchFor ends a stream, after which the browser opens another one.
	watchFor = 10 * time.Minute
)

// changes tells an open page when to load itself again: after a new checkpoint, and when the list of
// conditions changes.
func (p *Pages) changes(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Accel-Buffering", "no") // proxies must not buffer the events
	out := http.NewResponseController(w)
	look := time.NewTicker(lookEvery)
	defer look.Stop()
	last := ""
	for begun := time.Now(); time.Since(begun) < watchFor; {
		now := p.digest(r)
		event := "change"
		switch {
		case now == "":
			event = "silent"
		case now == last || last == "":
			event = "same"
		}
		if now != "" {
			last = now
		}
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

// digest is a hash of what changes when a page does, or "" if no node answers.
func (p *Pages) digest(r *http.Request) string {
	v := p.visit(r)
	note, err := try(v, api.GetFinalCheckpoint, nil)
	if _, none := errors.AsType[*api.Problem](err); err != nil && !none {
		return ""
	}
	found, err := try(v, api.GetConditions, nil)
	if err != nil {
		return ""
	}
	seen := fmt.Appendf(nil, "%s\n", note)
	for _, c := range found.Conditions {
		seen = fmt.Appendf(seen, "%s %s %d\n", c.Condition, c.Object, c.Since)
	}
	sum := sha256.Sum256(seen)
	return string(sum[:])
}

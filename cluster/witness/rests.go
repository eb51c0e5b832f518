package witness

import (
	"encoding/json"
	"maps"
	"time"

	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/limited"
)

// restsSuffix follows the name of the collector's file in that of its long pauses.
const restsSuffix = "-pauses"

// A rest is a long pause of a witness, which a restart must not shorten. Times are unix ms.
type rest struct {
	Since int64 `json:"since"` // the beginning of its interval, which may have another length after a restart
	Until int64 `json:"until"` // the end of its Retry-After
}

// readRests returns none for a missing or damaged file. That costs a witness one early request.
func readRests(path string) (rests map[string]rest) {
	text, _ := limited.ReadSmall(path)
	if json.Unmarshal(text, &rests) != nil {
		return nil
	}
	return rests
}

// resume continues a pause of an earlier run, in which the clock may have been wrong.
func (r *progress) resume(saved rest) {
	now := time.Now().UnixMilli()
	end := max(min(saved.Since, now)+r.Every.Milliseconds(), min(saved.Until, now+longestInterval.Milliseconds()))
	r.rested, r.next = saved, time.UnixMilli(end)
}

// saveRests writes the long pauses if they have changed.
func (c *Collector) saveRests(named proof.Outside) {
	rests := map[string]rest{}
	c.mu.Lock()
	for _, w := range named.Witnesses {
		if r := c.progressOf(w); r.rested != (rest{}) {
			rests[w.VKey()] = r.rested
		}
	}
	same := maps.Equal(rests, c.rests)
	c.rests = rests
	c.mu.Unlock()
	if same && !c.restsUnsaved {
		return
	}
	text, _ := json.Marshal(rests) // numbers by texts
	c.restsUnsaved = save(c.config.Storage, c.config.Path+restsSuffix, text) != nil
}

package conditions

// maxJournalReads bounds the lookups of one kind in a round of checks. Later rounds do the others.
const maxJournalReads = 512

// journalCache keeps the results of lookups in the journal as long as each round uses them.
type journalCache[V any] struct {
	before, now map[string]cached[V]
	reads       int
}

type cached[V any] struct {
	version version
	list    []V
}

// version changes when a lookup can have another result.
type version struct {
	base       int64
	uncredited uint64
}

func (c *journalCache[V]) beginRound() {
	c.before, c.now, c.reads = c.now, map[string]cached[V]{}, 0
}

// get returns the result of read, which is empty after a failure. Beyond the limit of
// the round, it returns the result for an older version, or none.
func (c *journalCache[V]) get(key string, v version, read func() []V) (list []V, current bool) {
	entry, used := c.now[key]
	if !used {
		entry = c.before[key]
		if !entry.has(v) && c.reads < maxJournalReads {
			c.reads++
			entry = cached[V]{v, read()}
		}
		c.now[key] = entry
	}
	return entry.list, entry.has(v)
}

func (c cached[V]) has(v version) bool { return len(c.list) > 0 && c.version == v }

package journal

import (
	"container/list"
	"sync"
)

// A blockID identifies a block of a sealed segment in either sequence.
type blockID struct {
	kind  byte
	block uint64
}

// A blockCache keeps the decompressed blocks that were used last. Its limit is in
// bytes, because some blocks are a hundred times larger than others.
type blockCache struct {
	limit int

	mu    sync.Mutex
	bytes int
	used  *list.List // of *cachedBlock, the latest first
	byID  map[blockID]*list.Element
}

type cachedBlock struct {
	id    blockID
	block block
}

func newBlockCache(limit int) *blockCache {
	return &blockCache{limit: limit, used: list.New(), byID: make(map[blockID]*list.Element)}
}

func (c *blockCache) get(id blockID) (block, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e, ok := c.byID[id]
	if !ok {
		return block{}, false
	}
	c.used.MoveToFront(e)
	return e.Value.(*cachedBlock).block, true
}

// drop removes the blocks [from, to) of a sequence.
func (c *blockCache) drop(kind byte, from, to uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for b := from; b < to; b++ {
		if e, ok := c.byID[blockID{kind, b}]; ok {
			c.remove(e)
		}
	}
}

// remove removes a block. The caller holds the lock.
func (c *blockCache) remove(e *list.Element) {
	cached := c.used.Remove(e).(*cachedBlock)
	delete(c.byID, cached.id)
	c.bytes -= len(cached.block.data)
}

// put adds a block, unless it alone exceeds the limit or is there already: two readers
// may load the same block.
func (c *blockCache) put(id blockID, b block) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, ok := c.byID[id]; ok || len(b.data) > c.limit {
		return
	}
	c.byID[id] = c.used.PushFront(&cachedBlock{id, b})
	c.bytes += len(b.data)
	for c.bytes > c.limit {
		c.remove(c.used.Back())
	}
}

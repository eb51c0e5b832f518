package sorted

import "cmp"

// A tree is a B+ tree whose copies share their nodes until they change them.
//
// Apply mostly reads and writes the key that it has just written, or the next one: numbers ascend, and so do the meters
// in a command. So the tree remembers the leaf of its last change, and finds such keys without a descent.
type tree[K cmp.Ordered, V any] struct {
	root   *node[K, V]
	length int
	owner  *owner // nil until the first change after a copy
	recent place[K, V]
}

// A place is a leaf with the range of all keys that belong to it. The zero place has no keys.
type place[K cmp.Ordered, V any] struct {
	leaf            *node[K, V]
	low, high       K // high belongs to the next leaf
	hasLow, hasHigh bool
	index           int // of the last key that was set; it may be outdated
}

// find returns the index of a key in the leaf, as search does. It returns false for within if the key belongs elsewhere.
func (p *place[K, V]) find(key K) (index int, found, within bool) {
	if p.leaf == nil {
		return 0, false, false
	}
	keys := p.leaf.keys
	for i := p.index; i < min(p.index+2, len(keys)); i++ {
		if keys[i] == key {
			return i, true, true
		}
	}
	if p.hasLow && key < p.low || p.hasHigh && key >= p.high {
		return 0, false, false
	}
	index, found = search(keys, key)
	return index, found, true
}

// enter narrows the place from an inner node to its child i, which may then change.
func (p *place[K, V]) enter(n *node[K, V], i int) {
	if i > 0 {
		p.low, p.hasLow = n.keys[i], true
	}
	if i+1 < len(n.keys) {
		p.high, p.hasHigh = n.keys[i+1], true
	}
	p.leaf = n.ownChild(i)
}

func (t *tree[K, V]) Len() int { return t.length }

// Get changes nothing, not even the recent place: many goroutines read one copy.
func (t *tree[K, V]) Get(key K) (value V, found bool) {
	leaf := t.recent.leaf
	i, found, within := t.recent.find(key)
	if !within {
		for leaf = t.root; !leaf.isLeaf(); {
			leaf = leaf.children[leaf.childFor(key)]
		}
		i, found = search(leaf.keys, key)
	}
	if !found {
		return value, false
	}
	return leaf.values[i], true
}

func (t *tree[K, V]) Set(key K, value V) (old V, replaced bool) {
	i, found := t.reach(key)
	if !found && len(t.recent.leaf.keys) == fanout {
		t.makeRoom(key)
		i, _ = t.reach(key)
	}
	leaf := t.recent.leaf
	t.recent.index = i
	if found {
		old, leaf.values[i] = leaf.values[i], value
		return old, true
	}
	leaf.keys = insert(leaf.keys, i, key)
	leaf.values = insert(leaf.values, i, value)
	t.length++
	return old, false
}

// reach makes the leaf of a key the recent one, and searches it. That leaf and all nodes above it may then change.
func (t *tree[K, V]) reach(key K) (index int, found bool) {
	if t.owner == nil {
		t.owner = new(owner)
	} else if i, found, within := t.recent.find(key); within {
		return i, found
	}
	t.root = t.root.ownedBy(t.owner)
	at := place[K, V]{leaf: t.root}
	for !at.leaf.isLeaf() {
		at.enter(at.leaf, at.leaf.childFor(key))
	}
	t.recent = at
	return search(at.leaf.keys, key)
}

// makeRoom splits the full nodes on the way to a key that was just reached. Behind the highest key it splits them at their
// end, so that ascending keys leave full nodes.
func (t *tree[K, V]) makeRoom(key K) {
	from := fanout / 2
	if !t.recent.hasHigh && key > t.recent.leaf.keys[fanout-1] {
		from = fanout - 1
	}
	t.recent = place[K, V]{}
	if len(t.root.keys) == fanout {
		t.root = &node[K, V]{owner: t.owner, keys: make([]K, 1), children: []*node[K, V]{t.root}}
	}
	for n := t.root; !n.isLeaf(); n = n.ownChild(n.childFor(key)) {
		if i := n.childFor(key); len(n.children[i].keys) == fanout {
			n.splitChild(i, from)
		}
	}
}

func (t *tree[K, V]) Delete(key K) (old V, found bool) {
	if t.owner == nil { // an absent key must not make an unchanged copy take nodes of its own
		if _, found := t.Get(key); !found {
			return old, false
		}
	}
	i, found := t.reach(key)
	if !found {
		return old, false
	}
	leaf := t.recent.leaf
	old = leaf.values[i]
	t.length--
	if len(leaf.keys) > fanout/4 {
		leaf.removeAt(i)
		t.recent.index = i
		return old, true
	}
	t.recent = place[K, V]{} // the leaf may vanish, or join another
	t.root.remove(key)
	for len(t.root.children) == 1 {
		t.root = t.root.children[0]
	}
	return old, true
}

func (t *tree[K, V]) PopMin() (K, V, bool) {
	key, value, ok := t.Min()
	if ok {
		t.Delete(key)
	}
	return key, value, ok
}

func (t *tree[K, V]) Min() (key K, value V, ok bool) {
	t.Scan(func(k K, v V) bool { key, value, ok = k, v, true; return false })
	return key, value, ok
}

func (t *tree[K, V]) Max() (key K, value V, ok bool) {
	t.root.descend(key, true, func(k K, v V) bool { key, value, ok = k, v, true; return false })
	return key, value, ok
}

func (t *tree[K, V]) Ceiling(from K) (key K, value V, ok bool) {
	t.Ascend(from, func(k K, v V) bool { key, value, ok = k, v, true; return false })
	return key, value, ok
}

func (t *tree[K, V]) Floor(from K) (key K, value V, ok bool) {
	t.Descend(from, func(k K, v V) bool { key, value, ok = k, v, true; return false })
	return key, value, ok
}

func (t *tree[K, V]) Scan(yield func(K, V) bool) {
	var none K
	t.root.ascend(none, true, yield)
}

func (t *tree[K, V]) Ascend(from K, yield func(K, V) bool)  { t.root.ascend(from, false, yield) }
func (t *tree[K, V]) Descend(from K, yield func(K, V) bool) { t.root.descend(from, false, yield) }

// clone gives up the ownership of all nodes. Readers of the tree use nothing that it writes.
func (t *tree[K, V]) clone() any {
	if t.owner != nil {
		t.owner = nil
	}
	return &tree[K, V]{root: t.root, length: t.length}
}

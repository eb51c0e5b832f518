package sorted

import (
	"cmp"
	"slices"
)

// fanout is the most keys of a node. A change after a copy of the map copies one node of each level.
const fanout = 32

// An owner marks the nodes that one tree has made since it was last copied. Only those may change.
type owner byte

// A node is a leaf with values, or an inner node with children. No node but the root is empty.
//
// In an inner node, key i is above all keys of child i-1, and not above any of child i. Its key 0 means nothing.
type node[K cmp.Ordered, V any] struct {
	owner    *owner
	keys     []K
	values   []V
	children []*node[K, V]
}

func (n *node[K, V]) isLeaf() bool { return n.children == nil }

// childFor returns the index of the child to which a key belongs.
func (n *node[K, V]) childFor(key K) int {
	i, found := search(n.keys[1:], key)
	if found {
		return i + 1
	}
	return i
}

// search returns the index of the first key that is not below a key, and whether it is equal.
func search[K cmp.Ordered](keys []K, key K) (int, bool) {
	low, high := 0, len(keys)
	for low < high {
		if middle := (low + high) / 2; keys[middle] < key {
			low = middle + 1
		} else {
			high = middle
		}
	}
	return low, low < len(keys) && keys[low] == key
}

// ownedBy returns the node, or a copy of it that the owner may change.
func (n *node[K, V]) ownedBy(o *owner) *node[K, V] {
	if n.owner == o {
		return n
	}
	return &node[K, V]{o, slices.Clone(n.keys), slices.Clone(n.values), slices.Clone(n.children)}
}

// ownChild returns a child that may change, of a node that may change.
func (n *node[K, V]) ownChild(i int) *node[K, V] {
	n.children[i] = n.children[i].ownedBy(n.owner)
	return n.children[i]
}

// splitChild moves the keys of child i from a position on to a new child behind it.
func (n *node[K, V]) splitChild(i, from int) {
	left, right := n.ownChild(i), &node[K, V]{owner: n.owner}
	left.keys, right.keys = split(left.keys, from)
	if left.isLeaf() {
		left.values, right.values = split(left.values, from)
	} else {
		left.children, right.children = split(left.children, from)
	}
	n.keys = insert(n.keys, i+1, right.keys[0])
	n.children = insert(n.children, i+1, right)
}

// remove removes a key that lies below a node that may change.
func (n *node[K, V]) remove(key K) {
	if n.isLeaf() {
		i, _ := search(n.keys, key)
		n.removeAt(i)
		return
	}
	i := n.childFor(key)
	n.ownChild(i).remove(key)
	switch {
	case len(n.children[i].keys) == 0:
		n.removeAt(i)
	case i > 0 && n.areSparse(i-1):
		n.join(i - 1)
	case i+1 < len(n.keys) && n.areSparse(i):
		n.join(i)
	}
}

// removeAt removes a key with its value or child.
func (n *node[K, V]) removeAt(i int) {
	n.keys = without(n.keys, i)
	if n.isLeaf() {
		n.values = without(n.values, i)
	} else {
		n.children = without(n.children, i)
	}
}

// areSparse reports whether child i and the next one together fill half a node at most.
func (n *node[K, V]) areSparse(i int) bool {
	return len(n.children[i].keys)+len(n.children[i+1].keys) <= fanout/2
}

// join moves all keys of the next child to child i.
func (n *node[K, V]) join(i int) {
	left, right := n.ownChild(i), n.children[i+1]
	first := len(left.keys)
	left.keys = append(left.keys, right.keys...)
	if left.isLeaf() {
		left.values = append(left.values, right.values...)
	} else {
		left.keys[first] = n.keys[i+1]
		left.children = append(left.children, right.children...)
	}
	n.removeAt(i + 1)
}

// ascend yields the entries from a key on, or all of them. It returns false if yield does.
func (n *node[K, V]) ascend(from K, all bool, yield func(K, V) bool) bool {
	i := 0
	switch {
	case all:
	case n.isLeaf():
		i, _ = search(n.keys, from)
	default:
		i = n.childFor(from)
	}
	for ; i < len(n.values); i++ {
		if !yield(n.keys[i], n.values[i]) {
			return false
		}
	}
	for ; i < len(n.children); i, all = i+1, true {
		if !n.children[i].ascend(from, all, yield) {
			return false
		}
	}
	return true
}

// descend is like ascend, towards lower keys.
func (n *node[K, V]) descend(from K, all bool, yield func(K, V) bool) bool {
	i := len(n.keys) - 1
	if !all && i > 0 {
		i = n.childFor(from) // in a leaf, the last key that is not above it, or else the first
	}
	for ; i >= 0; i, all = i-1, true {
		switch {
		case !n.isLeaf():
			if !n.children[i].descend(from, all, yield) {
				return false
			}
		case all || n.keys[i] <= from:
			if !yield(n.keys[i], n.values[i]) {
				return false
			}
		}
	}
	return true
}

// insert is slices.Insert, except that a slice grows to the size of a node at once, and no further.
func insert[T any](s []T, i int, element T) []T {
	if len(s) == cap(s) {
		s = append(make([]T, 0, fanout), s...)
	}
	return slices.Insert(s, i, element)
}

// split moves the elements from a position on to a new slice.
func split[T any](s []T, from int) (left, right []T) {
	right = append(make([]T, 0, fanout), s[from:]...)
	clear(s[from:])
	return s[:from], right
}

// without removes an element. Queues lose their first one, which moves no other.
func without[T any](s []T, i int) []T {
	if i == 0 {
		clear(s[:1])
		return s[1:]
	}
	return slices.Delete(s, i, i+1)
}

package sorted

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/tallyvault/tallyvault/internal/testrun"
)

// A twin is a tree beside a plain map with the same changes.
type twin struct {
	Map[int, int]
	plain map[int]int
}

func (w twin) change(t *testing.T, key, value int, set bool) {
	t.Helper()
	want, had := w.plain[key]
	got, found := w.Get(key)
	var old int
	var replaced bool
	if set {
		old, replaced = w.Set(key, value)
		w.plain[key] = value
	} else {
		old, replaced = w.Delete(key)
		delete(w.plain, key)
	}
	if got != want || old != want || found != had || replaced != had {
		t.Fatalf("key %d had %d, %t, and its change returns %d, %t; want %d, %t", key, got, found, old, replaced, want, had)
	}
}

func (w twin) compare(t *testing.T, from int) {
	t.Helper()
	walked := func(walk func(int, func(int, int) bool)) (keys []int) {
		walk(from, func(key, value int) bool {
			if got, _ := w.Get(key); value != w.plain[key] || got != value {
				t.Fatalf("key %d has %d and %d, want %d", key, value, got, w.plain[key])
			}
			keys = append(keys, key)
			return true
		})
		return keys
	}
	keys := slices.Sorted(maps.Keys(w.plain))
	first, _ := slices.BinarySearch(keys, from)
	end, _ := slices.BinarySearch(keys, from+1)
	all, down := walked(func(_ int, yield func(int, int) bool) { w.Scan(yield) }), walked(w.Descend)
	slices.Reverse(down)
	if w.Len() != len(keys) || !slices.Equal(all, keys) || !slices.Equal(walked(w.Ascend), keys[first:]) || !slices.Equal(down, keys[:end]) {
		t.Fatalf("walks from %d differ from those of %d keys", from, len(keys))
	}
	lowest, _, hasMin := w.Min()
	highest, _, hasMax := w.Max()
	if some := len(keys) > 0; hasMin != some || hasMax != some || some && (lowest != keys[0] || highest != keys[len(keys)-1]) {
		t.Fatalf("the ends are %d and %d", lowest, highest)
	}
	countLeaves(t, w.Map)
}

// countLeaves also checks the sizes of all nodes.
func countLeaves(t *testing.T, m Map[int, int]) (leaves int) {
	t.Helper()
	for open := []*node[int, int]{m.(*tree[int, int]).root}; len(open) > 0; open = append(open[1:], open[0].children...) {
		n := open[0]
		if len(n.keys) > fanout || len(n.keys) == 0 && m.Len() > 0 || len(n.keys) != len(n.values)+len(n.children) {
			t.Fatalf("a node has %d keys, %d values and %d children", len(n.keys), len(n.values), len(n.children))
		}
		if n.isLeaf() {
			leaves++
		}
	}
	return leaves
}

// Runs of neighbouring and of scattered keys fill and empty trees of up to four levels, and their copies.
func TestTreesAgreeWithPlainMaps(t *testing.T) {
	for span, runs := range map[int]int{40: 1_000, 300: 1_000, 4_000: 300, 60_000: 30} {
		random := rand.New(rand.NewPCG(uint64(span), 1))
		twins := []twin{{New[int, int](), map[int]int{}}, {New[int, int](), map[int]int{}}}
		for range testrun.Size(runs/5, runs) {
			i := random.IntN(2)
			key, step := random.IntN(span), []int{1, 1, span - 1, 3, random.IntN(span)}[random.IntN(5)]
			sets, length := []int{0, 1, 5, 10, 10}[random.IntN(5)], 1+random.IntN(span+span/2)
			copyAt := random.IntN(2 * length)
			for n := range length {
				if n == copyAt {
					twins[1-i] = twin{Copy(twins[i].Map), maps.Clone(twins[i].plain)}
				}
				key = (key + step) % span
				twins[i].change(t, key, random.Int(), random.IntN(10) < sets)
			}
			for _, w := range twins {
				w.compare(t, random.IntN(span+2)-1)
			}
		}
	}
}

func TestMemoryFollowsTheKeys(t *testing.T) {
	const keys = 10_000
	m := New[int, int]()
	for key := range keys {
		m.Set(key, key)
	}
	if leaves := countLeaves(t, m); leaves > keys/(fanout-2) {
		t.Errorf("ascending keys take %d leaves", leaves)
	}
	for key := range keys {
		if key%fanout != 0 {
			m.Delete(key)
		}
	}
	if leaves := countLeaves(t, m); leaves > m.Len()/4 {
		t.Errorf("%d keys that are left take %d leaves", m.Len(), leaves)
	}
	for want := 0; want < keys+fanout; want += fanout {
		if key, _, ok := m.PopMin(); ok != (want < keys) || ok && key != want {
			t.Fatalf("the lowest key is %d, %t, want %d", key, ok, want)
		}
	}
}

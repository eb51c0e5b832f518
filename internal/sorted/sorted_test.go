package sorted

import "testing"

func evens() Map[int, int] {
	m := New[int, int]()
	for key := 2; key <= 1000; key += 2 { // enough for inner nodes
		m.Set(key, -key)
	}
	return m
}

func TestCeilingAndFloor(t *testing.T) {
	m := evens()
	check := func(name string, find func(int) (int, int, bool), from, want int) {
		t.Helper()
		if key, value, ok := find(from); key != want || value != -want || ok != (want != 0) {
			t.Errorf("%s(%d) = %d, %d, %t, want the key %d", name, from, key, value, ok, want)
		}
	}
	for from := 2; from <= 1000; from++ {
		check("Ceiling", m.Ceiling, from, from+from%2)
		check("Floor", m.Floor, from, from-from%2)
	}
	check("Ceiling", m.Ceiling, 1, 2)
	check("Floor", m.Floor, 1001, 1000)
	check("Ceiling", m.Ceiling, 1001, 0)
	check("Floor", m.Floor, 1, 0)
	check("Ceiling of an empty map", New[int, int]().Ceiling, 1, 0)
}

func TestCopyIsIndependent(t *testing.T) {
	m := evens()
	twin := Copy(m)
	m.Delete(2)
	twin.Set(4, 0)
	if _, kept := twin.Get(2); !kept {
		t.Error("the copy has lost a key that was deleted from the original")
	}
	if value, _ := m.Get(4); value != -4 {
		t.Errorf("the original has the value %d of the copy", value)
	}
}

// Apply searches several times for each reading, and copies every map for each entry.
func TestAllocations(t *testing.T) {
	m := evens()
	if n := testing.AllocsPerRun(10, func() { m.Ceiling(3); m.Floor(3) }); n != 0 {
		t.Errorf("Ceiling and Floor allocate %v times", n)
	}
	if n := testing.AllocsPerRun(10, func() { m = Copy(m) }); n != 1 {
		t.Errorf("Copy allocates %v times", n)
	}
}

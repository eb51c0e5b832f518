package shell

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// restingPercent is the growth of the heap between two collections in a program that allocates little.
const restingPercent = 40

// PaceHeap sets the pace of the garbage collector by the load, until ctx ends. Go's own lets every heap double: under
// load it then takes a quarter of the time, and at rest a large state takes twice its memory. GOGC turns this off.
func PaceHeap(ctx context.Context) {
	if os.Getenv("GOGC") != "" {
		return
	}
	heap, look := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/heap/allocs:bytes"}}, time.NewTicker(time.Second)
	defer look.Stop()
	for set, most, before := 100, 0, uint64(0); ; before = heap[1].Value.Uint64() {
		select {
		case <-ctx.Done():
			return
		case <-look.C:
		}
		metrics.Read(heap)
		percent := gcPercent(heap[0].Value.Uint64(), heap[1].Value.Uint64()-before)
		if percent != set { // the call stops all goroutines
			set = percent
			debug.SetGCPercent(percent)
		}
		if most = max(most, percent); percent == restingPercent && most > 100 { // the load is over
			most = 0
			runtime.GC() // pools keep their buffers through one collection
			debug.FreeOSMemory()
		}
	}
}

// gcPercent leaves room for the garbage of eight seconds, up to 512 MiB and twice the live heap. A large heap takes long to
// mark, so it gets more: two percent for each MiB a second, which keeps the collector's share of the time the same, up to
// its own size.
func gcPercent(live, perSecond uint64) int {
	small := 100 * min(8*perSecond, 512<<20) / max(live, 1)
	large := min(2*perSecond>>20, 100)
	return int(min(max(small, large, restingPercent), 200))
}

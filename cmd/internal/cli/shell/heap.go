package shell

import (
	"context"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// PaceHeap sets the pace of the garbage collector by the load, until ctx ends. Go's own lets every heap double: under
// load it then takes a quarter of the time, and at rest a large state takes twice its memory. GOGC turns this off.
func PaceHeap(ctx context.Context) {
	if os.Getenv("GOGC") != "" {
		return
	}
	heap, look := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/heap/allocs:bytes"}}, time.NewTicker(time.Second)
	defer look.Stop()
	for set, before := 100, uint64(0); ; before = heap[1].Value.Uint64() {
		select {
		case <-ctx.Done():
			return
		case <-look.C:
		}
		metrics.Read(heap)
		if percent := gcPercent(heap[0].Value.Uint64(), heap[1].Value.Uint64()-before); percent != set {
			set = percent
			debug.SetGCPercent(percent)
		}
	}
}

// gcPercent leaves room for the garbage of eight seconds, up to 512 MiB, but for at least two fifths of the live heap.
func gcPercent(live, perSecond uint64) int {
	return int(min(max(100*min(8*perSecond, 512<<20)/max(live, 1), 40), 400))
}

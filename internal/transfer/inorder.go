package transfer

import "time"

const (
	firstWindow = 2
	// maxWindow bounds the fetches of [InOrder] that run at the same time, and so the results in memory.
	maxWindow = 8
	// longestQueue is the time that a fetch may lose by sharing its link with the others.
	longestQueue = 2 * time.Second
)

// A window is the number of fetches that may run at the same time. It grows while the delay of the link limits them,
// and shrinks when its bandwidth does: further ones would then only lose more bytes with a broken connection.
type window struct {
	size    int
	fastest time.Duration
}

// record adjusts the window to the duration of a fetch.
func (w *window) record(took time.Duration) {
	w.fastest = min(w.fastest, took)
	if took > w.fastest+longestQueue {
		w.size = max(w.size-1, 1)
	} else {
		w.size = min(w.size+1, maxWindow)
	}
}

// fetched is the result of one fetch.
type fetched[T any] struct {
	value T
	err   error
	took  time.Duration
}

// InOrder fetches n things side by side, and passes them to use in their order. It returns the first error in that order.
// Only fetch is called from several goroutines, and no call outlives InOrder.
func InOrder[T any](n int, fetch func(i int) (T, error), use func(i int, value T) error) error {
	var running []chan fetched[T] // each receives one value
	defer func() {
		for _, result := range running {
			<-result
		}
	}()
	w := window{size: firstWindow, fastest: time.Hour}
	for i := range n {
		for len(running) < w.size && i+len(running) < n {
			running = append(running, startFetch(i+len(running), fetch))
		}
		result := <-running[0]
		running = running[1:]
		if result.err != nil {
			return result.err
		}
		w.record(result.took)
		if err := use(i, result.value); err != nil {
			return err
		}
	}
	return nil
}

func startFetch[T any](i int, fetch func(i int) (T, error)) chan fetched[T] {
	result := make(chan fetched[T], 1)
	go func() {
		began := time.Now()
		value, err := fetch(i)
		result <- fetched[T]{value, err, time.Since(began)}
	}()
	return result
}

package narrow

import (
	"context"
	"sync"
)

// All makes independent reads side by side, and waits for all. It returns the error of the first one in the list that
// has failed, so the message does not depend on the network.
func All(ctx context.Context, reads ...func(context.Context) error) error {
	errs := make([]error, len(reads))
	var running sync.WaitGroup
	for i, read := range reads {
		running.Go(func() { errs[i] = read(ctx) })
	}
	running.Wait()
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

// Into returns a read for [All] that stores its result.
func Into[T any](result *T, read func(context.Context) (T, error)) func(context.Context) error {
	return func(ctx context.Context) (err error) {
		*result, err = read(ctx)
		return err
	}
}

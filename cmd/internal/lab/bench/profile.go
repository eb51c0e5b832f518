package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"runtime/pprof"
	"time"

	"golang.org/x/sync/errgroup"
)

// maxProfile is the longest processor profile that a node records.
const maxProfile = 2 * time.Minute

// profile starts processor profiles of this process and the nodes for the first window,
// without the time spent on signing before it. The caller calls end when the window has
// ended.
func (p *phase) profile(ctx context.Context, length time.Duration) (end func() error, err error) {
	dir := p.profiles
	if dir == "" || p.elapsed > 0 {
		return func() error { return nil }, nil
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	own, err := os.Create(filepath.Join(dir, "bench.pprof"))
	if err != nil {
		return nil, err
	}
	if err := pprof.StartCPUProfile(own); err != nil {
		return nil, errors.Join(err, own.Close())
	}
	length = max(min(length, maxProfile), time.Second)
	group, ctx := errgroup.WithContext(ctx)
	for _, n := range p.cluster.nodes {
		group.Go(func() error {
			err := fetch(ctx, fmt.Sprintf("http://%s/debug/pprof/profile?seconds=%d", n.ops, int(length.Seconds())),
				filepath.Join(dir, n.name+".pprof"))
			if err != nil {
				return fmt.Errorf("profile of %s: %w", n.name, err)
			}
			return nil
		})
	}
	return func() error {
		pprof.StopCPUProfile()
		return errors.Join(group.Wait(), own.Close())
	}, nil
}

// fetch writes the answer of a URL into a file.
func fetch(ctx context.Context, url, path string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("the answer has status %d", response.StatusCode)
	}
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, response.Body)
	return errors.Join(err, file.Close())
}

// writeHeapProfiles writes each node's heap profile, as of its last garbage collection,
// beside the processor profiles.
func (p *phase) writeHeapProfiles(ctx context.Context) error {
	if p.profiles == "" {
		return nil
	}
	for _, n := range p.cluster.nodes {
		err := fetch(ctx, fmt.Sprintf("http://%s/debug/pprof/heap", n.ops), filepath.Join(p.profiles, n.name+".heap.pprof"))
		if err != nil {
			return fmt.Errorf("heap profile of %s: %w", n.name, err)
		}
	}
	return nil
}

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

// profile starts the profiles of the first window, without the time spent on signing before it.
func (p *phase) profile(ctx context.Context, length time.Duration) (end func() error, err error) {
	if p.elapsed > 0 {
		return func() error { return nil }, nil
	}
	return p.cluster.profile(ctx, p.profiles, length)
}

// profile starts processor profiles in a directory, unless that is empty. Those of the nodes have a length, and that of
// this process lasts until the caller calls end.
func (s *cluster) profile(ctx context.Context, dir string, length time.Duration) (end func() error, err error) {
	if dir == "" {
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
	for _, n := range s.nodes {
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
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	return errors.Join(download(ctx, url, file), file.Close())
}

// download copies the answer of a URL.
func download(ctx context.Context, url string, to io.Writer) error {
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
	_, err = io.Copy(to, response.Body)
	return err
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

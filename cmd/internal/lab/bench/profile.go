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
	"sync/atomic"

	"golang.org/x/sync/errgroup"
)

// profileSeconds is the length of each of a server's consecutive processor profiles. pprof merges them.
const profileSeconds = 5

// profile starts the profiles of the first window, without the time spent on signing before it.
func (p *phase) profile(ctx context.Context) (end func() error, err error) {
	if p.elapsed > 0 {
		return func() error { return nil }, nil
	}
	return startProfiles(ctx, p.profiles, p.cluster.nodes)
}

// startProfiles starts processor profiles of this process and of servers in a directory, unless that is empty. They last
// until the caller calls end, which waits for the current profile of each server.
func startProfiles(ctx context.Context, dir string, servers []*server) (end func() error, err error) {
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
	var group errgroup.Group
	var ended atomic.Bool
	for _, s := range servers {
		group.Go(func() error { return s.recordProfiles(ctx, dir, &ended) })
	}
	return func() error {
		ended.Store(true)
		pprof.StopCPUProfile()
		return errors.Join(group.Wait(), own.Close())
	}, nil
}

// recordProfiles writes one processor profile after another into numbered files, until the work has ended.
func (s *server) recordProfiles(ctx context.Context, dir string, ended *atomic.Bool) error {
	url := fmt.Sprintf("http://%s/debug/pprof/profile?seconds=%d", s.ops, profileSeconds)
	for number := 1; ; number++ {
		if err := fetch(ctx, url, filepath.Join(dir, fmt.Sprintf("%s.cpu-%03d.pprof", s.name, number))); err != nil {
			return fmt.Errorf("profile of %s: %w", s.name, err)
		}
		if ended.Load() {
			return nil
		}
	}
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

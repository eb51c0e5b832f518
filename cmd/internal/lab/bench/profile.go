package bench

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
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
func (p *phase) profile(ctx context.Context) (end func() error, err error) {
	if p.elapsed > 0 {
		return func() error { return nil }, nil
	}
	return startProfiles(ctx, p.profiles, p.cluster.nodes)
}

// startProfiles starts processor profiles of this process and of servers in a directory, unless that is empty. They last
// until the caller calls end.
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
	work, endWork := context.WithCancel(ctx)
	for _, s := range servers {
		group.Go(func() error { return s.recordProfiles(work, dir) })
	}
	return func() error {
		endWork()
		pprof.StopCPUProfile()
		return errors.Join(group.Wait(), own.Close())
	}, nil
}

// recordProfiles writes the server's processor profile until work ends. If that takes longer than one profile may, the
// rest is in numbered files, which pprof merges.
func (s *server) recordProfiles(work context.Context, dir string) error {
	name := s.name + ".pprof"
	for next := 2; ; next++ {
		profile, err := s.processorProfile(work)
		if err != nil {
			return fmt.Errorf("profile of %s: %w", s.name, err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), profile, 0o644); err != nil || work.Err() != nil {
			return err
		}
		name = fmt.Sprintf("%s-%d.pprof", s.name, next)
	}
}

// processorProfile requests the longest profile. When work ends, it closes the sending half of the connection. The server
// then stops, and still sends what it has recorded.
func (s *server) processorProfile(work context.Context) ([]byte, error) {
	ctx := context.WithoutCancel(work)
	url := fmt.Sprintf("http://%s/debug/pprof/profile?seconds=%d", s.ops, int(maxProfile.Seconds()))
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
	if err != nil {
		return nil, err
	}
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", s.ops)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	if err := errors.Join(conn.SetDeadline(time.Now().Add(2*maxProfile)), request.Write(conn)); err != nil {
		return nil, err
	}
	stop := context.AfterFunc(work, func() { _ = conn.(*net.TCPConn).CloseWrite() }) // reading reports a broken connection
	defer stop()
	response, err := http.ReadResponse(bufio.NewReader(conn), request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the answer has status %d", response.StatusCode)
	}
	return io.ReadAll(response.Body)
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

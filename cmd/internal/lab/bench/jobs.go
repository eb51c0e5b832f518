package bench

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/transport/client"
)

// A Job is a command of the program with its time. That of a routine job is the median of several days.
type Job struct {
	Name    string  `json:"name"`
	Seconds float64 `json:"seconds"`
}

// A job is work to be timed.
type job struct {
	name string
	do   func() error
}

// jobs runs the program against a cluster.
type jobs struct {
	*cluster
	config   Config
	watchers []*client.Client
	flags    []string // for an admin, at the first node
	fail     context.CancelCauseFunc
}

// withJobs starts the nodes, and calls do while they run.
func (s *cluster) withJobs(ctx context.Context, c Config, do func(context.Context, jobs) error) (err error) {
	j := jobs{cluster: s, config: c}
	if j.flags, err = s.keyFile(c.Dir, s.Admins[0]); err != nil {
		return err
	}
	j.flags = append(j.flags, "--timeout", "1h", "--api", s.URLs[0])
	if j.watchers, err = s.NodeClients(); err != nil {
		return err
	}
	for _, w := range j.watchers {
		defer w.Close()
	}
	return s.running(ctx, c, func(ctx context.Context, fail context.CancelCauseFunc) error {
		j.fail = fail
		return do(ctx, j)
	})
}

// time adds the median times of jobs in several rounds, each of which begins with a call of before.
func (j jobs) time(out *[]Job, list []job, rounds int, before func() error) error {
	seconds := make([][]float64, len(list))
	for range rounds {
		if err := before(); err != nil {
			return err
		}
		for i, job := range list {
			j.config.Progress.Show(job.name)
			began := time.Now()
			if err := job.do(); err != nil {
				return fmt.Errorf("%s: %w", job.name, err)
			}
			seconds[i] = append(seconds[i], time.Since(began).Seconds())
		}
	}
	for i, job := range list {
		*out = append(*out, Job{job.name, median(seconds[i])})
	}
	return nil
}

// verb returns a function that runs a command of the program to its end.
func (j jobs) verb(ctx context.Context, args ...string) func() error {
	return func() error {
		var complaint bytes.Buffer
		cmd := program(j.config, slices.Concat(args, j.flags)...)
		cmd.Stderr = &complaint
		if err := cmd.Start(); err != nil {
			return err
		}
		defer context.AfterFunc(ctx, func() { _ = cmd.Process.Kill() })()
		if err := cmd.Wait(); err != nil {
			return fmt.Errorf("%w: %s", err, &complaint)
		}
		return nil
	}
}

// openPages serves the pages, as an admin does on her computer. Their address takes the place of that for metrics.
func (j jobs) openPages(ctx context.Context) (*server, error) {
	pages := &server{name: "the pages", dir: j.config.Dir}
	if err := pages.start(ctx, j.fail, program(j.config, slices.Concat([]string{"open", "--no-browser"}, j.flags)...)); err != nil {
		return nil, err
	}
	return pages, poll(ctx, pollClosed, func() (bool, error) {
		said, err := limited.ReadSmall(filepath.Join(pages.dir, "log"))
		pages.ops = string(regexp.MustCompile(`http://\S+/\n`).Find(said))
		pages.ops = strings.TrimSpace(pages.ops)
		return pages.ops != "", err
	})
}

// restart stops a follower that no job reads from, and waits until it is ready again.
func (j jobs) restart(ctx context.Context) error {
	leader, err := j.ready(ctx, j.watchers)
	n := j.nodes[1]
	if leader == 1 {
		n = j.nodes[2]
	}
	if err = cmp.Or(err, n.stop(), j.startNode(ctx, j.config, n, j.fail)); err != nil {
		return err
	}
	return poll(ctx, 5*time.Millisecond, func() (bool, error) {
		err := fetch(ctx, "http://"+n.ops+"/readyz", os.DevNull)
		return err == nil, err
	})
}

package bench

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// Age has the times of the jobs with one length of the journal.
type Age struct {
	Leaves uint64 `json:"leaves"`
	Jobs   []Job  `json:"jobs"`
}

// A Job is a command of the program with its time. That of a routine job is the median of several days.
type Job struct {
	Name    string  `json:"name"`
	Seconds float64 `json:"seconds"`
}

// jobDays is the number of days after each of which the routine jobs run.
const jobDays = 5

// A job is work to be timed.
type job struct {
	name string
	do   func() error
}

// jobs runs the program against a cluster with a past.
type jobs struct {
	*past
	config   Config
	watchers []*client.Client
	flags    []string // for an admin, at the first node
	fail     context.CancelCauseFunc
}

// measureAge makes a past, lets the program continue it, and times the jobs.
func measureAge(ctx context.Context, c Config, months int) (age Age, err error) {
	j := jobs{config: c}
	if j.past, err = newPast(ctx, c, months); err != nil {
		return age, fmt.Errorf("making the past: %w", err)
	}
	if j.flags, err = j.keyFile(c.Dir, j.Admins[0]); err != nil {
		return age, err
	}
	j.flags = append(j.flags, "--timeout", "1h", "--api", j.URLs[0])
	if j.watchers, err = j.NodeClients(); err != nil {
		return age, err
	}
	for _, w := range j.watchers {
		defer w.Close()
	}
	err = j.running(ctx, c, func(ctx context.Context, fail context.CancelCauseFunc) error {
		j.fail = fail
		return j.measure(ctx, &age)
	})
	return age, err
}

func (j jobs) measure(ctx context.Context, age *Age) error {
	began := time.Now()
	if _, err := j.ready(ctx, j.watchers); err != nil {
		return err
	}
	if err := awaitIndex(ctx, j.parties, j.watchers); err != nil {
		return err
	}
	age.Jobs = []Job{{"a start without index", time.Since(began).Seconds()}}
	in := func(name string) string { return filepath.Join(j.config.Dir, name) }
	month := j.month.Format("2006-01")
	audit := []string{"audit", "--journal", j.URLs[0]}
	if help, _ := program(j.config, "audit", "--help").Output(); bytes.Contains(help, []byte("--state")) {
		audit = append(audit, "--state", in("audit.state"))
	}
	statement, audited, saved := j.verb(ctx, "statement", j.parties.Provider, "--month", month), j.verb(ctx, audit...), j.verb(ctx, "backup", "save", in("backup"))
	first := []job{{"a first audit", audited}, {"a first backup", saved}}
	if err := j.time(age, first, 1, func() error { return nil }); err != nil {
		return err
	}
	pages, err := j.openPages(ctx)
	if err != nil {
		return err
	}
	defer pages.stop() //nolint:errcheck // it only reads
	routine := []job{
		{"a month's books", j.verb(ctx, "treasury", "export", "--month", month, "--format", "hledger")},
		{"a statement", statement},
		{"the first page", func() error { return fetch(ctx, pages.ops, in("page.html")) }},
		{"a daily audit", audited},
		{"a daily backup", saved},
		{"a restart", func() error { return j.restart(ctx) }},
	}
	return j.time(age, routine, jobDays, func() error {
		err := j.day(ctx, j.watchers[0], time.Now())
		if err == nil {
			age.Leaves, err = awaitFinal(ctx, j.watchers[0])
		}
		return err
	})
}

// time adds the median times of jobs in several rounds, each of which begins with a call of before.
func (j jobs) time(age *Age, list []job, rounds int, before func() error) error {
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
		age.Jobs = append(age.Jobs, Job{job.name, median(seconds[i])})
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

// awaitIndex waits until all nodes have their index of statements.
func awaitIndex(ctx context.Context, p trial.Parties, watchers []*client.Client) error {
	var all errgroup.Group
	for _, w := range watchers {
		all.Go(func() error {
			_, err := client.Read(ctx, w, api.GetStatement.Of(p.Provider), url.Values{"limit": {"1"}})
			return err
		})
	}
	return all.Wait()
}

// awaitFinal waits until all commands and receipts are final, and returns the length of the journal.
func awaitFinal(ctx context.Context, node *client.Client) (leaves uint64, err error) {
	err = poll(ctx, pollFinal, func() (bool, error) {
		status, err := node.Status(ctx)
		leaves = uint64(status.TreeSize)
		return err == nil && status.Final, cmp.Or(err, errors.New("the journal is not final"))
	})
	return leaves, err
}

package bench

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// Age has the times of the jobs with one length of the journal.
type Age struct {
	Leaves uint64 `json:"leaves"`
	Jobs   []Job  `json:"jobs"`
}

// jobDays is the number of days after each of which the routine jobs run.
const jobDays = 5

// measureAge makes a past, lets the program continue it, and times the jobs.
func measureAge(ctx context.Context, c Config, months int) (age Age, err error) {
	p, err := newPast(ctx, c, months)
	if err != nil {
		return age, fmt.Errorf("making the past: %w", err)
	}
	// The wait for the clocks after the long stop would count as time of the start. Older releases have no such wait.
	if help, _ := program(c, "serve", "--help").Output(); bytes.Contains(help, []byte("--confirm-time")) {
		for _, n := range p.nodes {
			n.flags = append(n.flags, "--confirm-time", time.Now().Format(time.RFC3339))
		}
	}
	err = p.withJobs(ctx, c, func(ctx context.Context, j jobs) error { return p.measure(ctx, j, &age) })
	return age, err
}

func (p *past) measure(ctx context.Context, j jobs, age *Age) error {
	began := time.Now()
	if _, err := j.ready(ctx, j.watchers); err != nil {
		return err
	}
	if err := awaitIndex(ctx, p.parties, j.watchers); err != nil {
		return err
	}
	age.Jobs = []Job{{"a start without index", time.Since(began).Seconds()}}
	in := func(name string) string { return filepath.Join(j.config.Dir, name) }
	month := p.month.Format("2006-01")
	audit := []string{"audit", "--journal", j.URLs[0]}
	if help, _ := program(j.config, "audit", "--help").Output(); bytes.Contains(help, []byte("--state")) {
		audit = append(audit, "--state", in("audit.state"))
	}
	statement, audited, saved := j.verb(ctx, "statement", p.parties.Provider, "--month", month), j.verb(ctx, audit...), j.verb(ctx, "backup", "save", in("backup"))
	first := []job{{"a first audit", audited}, {"a first backup", saved}}
	if err := j.time(&age.Jobs, first, 1, func() error { return nil }); err != nil {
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
	return j.time(&age.Jobs, routine, jobDays, func() error {
		err := p.day(ctx, j.watchers[0], time.Now())
		if err == nil {
			age.Leaves, err = awaitFinal(ctx, j.watchers[0])
		}
		return err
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

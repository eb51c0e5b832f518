package bench

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

const (
	// defaultMonth is the number of leaves in a month of a past.
	defaultMonth = 60_000
	// enoughReadings is the least number for which a cost is printed. Fewer show mostly that of an idle committee.
	enoughReadings = 30
	// onceJobs is the number of jobs before the routine ones.
	onceJobs = 3
)

// Life has the figures of a committee that lives for years.
type Life struct {
	Ages []Age `json:"ages"` // with a journal of one month, and of ten
	Pace Pace  `json:"pace"`
}

// life measures the routine jobs on two clusters with a past, and the real pace on a third.
func life(ctx context.Context, c Config, s *Summary) error {
	s.Life = new(Life)
	root := c.Dir
	for _, months := range []int{1, 10} {
		c.Dir = filepath.Join(root, fmt.Sprint("months-", months))
		age, err := measureAge(ctx, c, months)
		if err != nil {
			return fmt.Errorf("with a journal of %s: %w", phrase.Count(uint64(months), "month"), err)
		}
		s.Life.Ages = append(s.Life.Ages, age)
	}
	g, err := genesis.Preset(genesis.ProfileCustom)
	if err != nil {
		return err
	}
	c.Dir, g.Markets = filepath.Join(root, "pace"), g.Markets[:1] // energy, as in the profile production
	c.Batch, c.PerSignature, c.Agreements = MaxBatch, fsm.MaxReadings, false
	own, err := found(c, g)
	if err == nil {
		err = own.running(ctx, c, func(ctx context.Context, fail context.CancelCauseFunc) error { return measure(ctx, c, own, fail, s) })
	}
	if err == nil {
		err = s.Life.Pace.weigh(own.nodes[0].dir)
	}
	if err != nil {
		return fmt.Errorf("at the real pace: %w", err)
	}
	return nil
}

func (l *Life) writeText(say func(format string, args ...any), meters int) {
	short, long, p := l.Ages[0], l.Ages[1], l.Pace
	say("%-24s %9s %9s", "with a journal of", "1 month", "10 months")
	say("  %-22s %9d %9d", "leaves", short.Leaves, long.Leaves)
	for i, job := range short.Jobs {
		if i == onceJobs {
			say("routine jobs, which should not take longer:")
		}
		say("  %-22s %7.2f s %7.2f s  %.1f times", job.Name, job.Seconds, long.Jobs[i].Seconds, long.Jobs[i].Seconds/job.Seconds)
	}
	say("%s at the real pace: %s in %.0f s, final within %.0f ms (p99)", phrase.Count(uint64(meters), "meter"), phrase.Count(uint64(p.Readings), "reading"), p.Seconds, p.FinalP99Ms)
	say("  answered within %.0f ms (p99)", p.P99Ms)
	if p.Readings < enoughReadings {
		say("  too few readings to compute the cost of one: give a longer --for")
	} else {
		say("  a node keeps for each: %.0f bytes in %.1f leaves, and %.0f bytes of its settlement", p.Kept, p.Leaves, p.KeptBySettlement)
		say("  it writes for each: %.0f bytes; in a day, with the copies of its state of %d MB: %.1f GB", p.Written, p.ImageBytes/1e6, p.WrittenInDay/1e9)
	}
	say("  its memory, with half a day of readings that wait for their settlement: %d MB", p.Anonymous/1e6)
}

// keyFile writes a key into the cluster's directory, for a process of the program, and returns the flags that name
// the key and the cluster.
func (s *cluster) keyFile(dir string, key ed25519.PrivateKey) (flags []string, err error) {
	file, err := keyfile.Generate(keyfile.Ed25519, bytes.NewReader(key.Seed()))
	path := filepath.Join(dir, "private.key")
	if err == nil {
		err = errors.Join(os.MkdirAll(dir, 0o700), keyfile.Write(path, file, ""))
	}
	return []string{"--genesis", s.File, "--key", path}, err
}

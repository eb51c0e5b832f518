//go:build system

package demo

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/internal/testrun"
)

// A committee that stays serves its metrics until the context ends, and then stops in order.
func TestSystemDemoStays(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() {
		_, err := Run(ctx, Config{Dir: dir, For: MaxFor, Stay: true, Households: 2, PV: 1, Progress: quiet{t}})
		ended <- err
	}()
	within, cancel := context.WithTimeout(ctx, stuckAfter)
	defer cancel()
	var targets []target
	err := poll(within, func() (bool, error) {
		text, err := os.ReadFile(filepath.Join(dir, targetsFile))
		return err == nil && json.Unmarshal(text, &targets) == nil, err
	})
	if err != nil || len(targets) != len(nodeNames) {
		t.Fatalf("targets %+v, %v", targets, err)
	}
	for i, target := range targets {
		if target.Labels["instance"] != nodeNames[i] {
			t.Errorf("target %d: %+v", i, target)
		}
		err := poll(within, func() (bool, error) {
			page, err := get(within, "http://"+target.Targets[0]+"/metrics")
			return strings.Contains(page, `tallyvault_condition{condition="no_majority"`) && strings.Contains(page, "go_goroutines"), err
		})
		if err != nil {
			t.Errorf("metrics of %s: %v", nodeNames[i], err)
		}
	}
	stop()
	select {
	case err := <-ended:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(stuckAfter):
		t.Error("the committee does not stop")
	}
}

// A committee that stays ends by itself when its time is over.
func TestSystemDemoStaysForItsTime(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(context.Background(), testrun.Deadline(stuckAfter))
	defer cancel()
	s, err := Run(ctx, Config{Dir: t.TempDir(), For: MinFor, Stay: true, Households: 2, PV: 1, Progress: quiet{t}})
	if err != nil || ctx.Err() != nil || s.Cluster != "" {
		t.Errorf("%+v, %v, %v", s, err, ctx.Err())
	}
}

func get(ctx context.Context, url string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close() //nolint:errcheck // a page that was read
	page, err := io.ReadAll(response.Body)
	return string(page), err
}

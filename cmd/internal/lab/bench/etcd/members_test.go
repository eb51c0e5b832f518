package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/version"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/bench"
)

func TestMain(m *testing.M) {
	serveIfMember()
	os.Exit(m.Run())
}

func TestOwnMembersTakeTheLargestBatch(t *testing.T) {
	own, err := startMembers(t.Context(), "", bench.Config{Dir: t.TempDir(), Nodes: 3})
	if err != nil {
		t.Fatal(err)
	}
	defer own.stop()
	c, err := dial(t.Context(), own.urls, leader, "run", 1)
	if err != nil {
		t.Fatal(err)
	}
	defer c.close() //nolint:errcheck // the test is over
	if c.members != 3 || c.version != version.Version {
		t.Errorf("%d members of version %s", c.members, c.version)
	}
	if err := c.Put(t.Context(), 0, make([][]byte, bench.MaxBatch)); err != nil {
		t.Error(err)
	}
}

func TestFlagNamesAnotherEtcd(t *testing.T) {
	var stdout, stderr strings.Builder
	missing := filepath.Join(t.TempDir(), "etcd")
	status := run(t.Context(), []string{"-etcd", missing, "-dir", t.TempDir()}, &stdout, &stderr)
	if status != 1 || !strings.Contains(stderr.String(), missing) {
		t.Errorf("exit status %d: %s", status, &stderr)
	}
}

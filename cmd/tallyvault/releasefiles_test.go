package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/cli"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/internal/format"
)

// enterStoredData changes to a new directory with the stored data of e62c18a4 in old, that of
// dbe36273 in new, and the samples in testdata/e62c18a4.
func enterStoredData(t *testing.T) {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/e62c18a4")); err != nil {
		t.Fatal(err)
	}
	for name, release := range map[string]string{"old": "e62c18a4", "new": "dbe36273"} {
		if err := unpack(filepath.Join(repository, "deploy/compat/releases", release, "world.tar.gz"), filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	t.Chdir(dir)
	t.Setenv("HOME", dir)
	t.Setenv("XDG_CONFIG_HOME", filepath.Join(dir, "config"))
}

// unpack writes the files and directories of a compressed archive into a new directory.
func unpack(path, into string) error {
	packed, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	unpacked, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return err
	}
	archive := tar.NewReader(unpacked)
	for err = os.Mkdir(into, 0o700); err == nil; {
		var entry *tar.Header
		if entry, err = archive.Next(); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		name, mode := filepath.Join(into, entry.Name), entry.FileInfo().Mode()
		if mode.IsDir() {
			err = os.MkdirAll(name, mode.Perm())
			continue
		}
		content, failed := io.ReadAll(archive)
		err = errors.Join(failed, os.WriteFile(name, content, mode.Perm()))
	}
	return err
}

// treeState lists every file and directory below dir, with its time and content.
func treeState(t *testing.T, dir string) string {
	t.Helper()
	var list strings.Builder
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		content, _ := os.ReadFile(path) // empty for a directory
		fmt.Fprintf(&list, "%s %d %x\n", path, info.ModTime().UnixNano(), sha256.Sum256(content))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return list.String()
}

// runLine runs a command line, and returns its status and all its output in one line.
func runLine(line string) (int, string) {
	var out bytes.Buffer
	status := cli.Run(strings.Fields("tallyvault "+line), strings.NewReader(""), &out, &out)
	return status, strings.Join(strings.Fields(out.String()), " ")
}

// wantUntouched checks that a command fails, says all the words, calls nothing damaged, and changes nothing in dir.
func wantUntouched(t *testing.T, dir, line string, words ...string) {
	t.Helper()
	before := treeState(t, dir)
	status, out := runLine(line)
	for _, want := range append(words, "not corrupt") {
		if status == shell.ExitDone || !strings.Contains(out, want) {
			t.Errorf("%s: status %d, want a failure with %q: %s", line, status, want, out)
		}
	}
	for _, advice := range []string{"is corrupt", "replace-node", "--clear"} {
		if strings.Contains(out, advice) {
			t.Errorf("%s: says %q: %s", line, advice, out)
		}
	}
	if treeState(t, dir) != before {
		t.Errorf("%s: has changed %s", line, dir)
	}
}

// rewrite replaces a text in the files of a pattern until the test ends. Without an old text it creates a file.
func rewrite(t *testing.T, pattern, old, replacement string) {
	t.Helper()
	write := func(path string, content []byte) {
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if old == "" {
		write(pattern, []byte(replacement))
		t.Cleanup(func() { _ = os.Remove(pattern) })
		return
	}
	paths, _ := filepath.Glob(pattern)
	if len(paths) == 0 {
		t.Fatalf("no file is %s", pattern)
	}
	for _, path := range paths {
		content, err := os.ReadFile(path)
		if err != nil || !bytes.Contains(content, []byte(old)) {
			t.Fatalf("%s lacks %q: %v", path, old, err)
		}
		write(path, bytes.ReplaceAll(content, []byte(old), []byte(replacement)))
		t.Cleanup(func() { write(path, content) })
	}
}

const newerStamp = `{"version": 2, "written_by": "v9.1.0", "other": ["form"]}`

func TestNodeOfNewerRelease(t *testing.T) {
	enterStoredData(t)
	// A start would remove these two, so they show a refusal that comes too late.
	rewrite(t, "new/a/raft/snapshots/2-200-1.tmp/state.bin", "", "unfinished")
	rewrite(t, "new/a/journal/leaves/0000000000.sealed.tmp", "", "unfinished")
	stamped := `{"version": 2, "written_by": "v9.1.0", `
	for _, c := range []struct{ file, old, replacement string }{
		{format.DirFile, "", newerStamp},
		{"cluster.json", "{", stamped},
		{"members.json", "{", stamped},
		{"signed.json", "{", stamped},
		{"signatures.json", "{", stamped},
		{"backup.json", "{", stamped},
		{"inbox/*.json", "{", stamped},
		{"removed.json", "", newerStamp},
		{"key-activity.json", "", newerStamp},
		{"evidence/a.json", "", newerStamp},
		{"refused/a.json", "", newerStamp},
		{"refused/entries/a.json", "", newerStamp},
		{"witnessed", "", "tallyvault-witnessed 2 written_by v9.1.0\n"},
		{"policy-chain", "chain v1", "chain v2 written_by v9.1.0"},
		{"journal/mark", "mark 1", "mark 2 written_by v9.1.0"},
		{"journal/outcomes/*.plain", "TVPLAIN1", "TVPLAIN2"},
		{"journal/leaves/0000000001.sealed", "", "TVSEAL02"},
		{"journal/index/0000000009.run", "", "TVINDEX2"},
		{"raft/log.db.mark", "mark 1", "mark 2"},
		{"raft/snapshots/*/meta.json", `"Version":1`, `"Version":2`},
		{"raft/snapshots/*[0-9]/state.bin", "snapshot v2", "snapshot v4"},
		{"raft/snapshots/*[0-9]/state.bin", "image v4", "image v5"},
		{"start.state", "", "tallyvault-snapshot v10 written_by v9.1.0\n"},
		{"statements.db", "statements 8 of", "statements 11 o"},
		{"keys/sealing.key", "key v1 x25519\n", "key v2 x25519\n# written_by v9.1.0\n"},
		{"node.json", "node.v1", "node.v2"},
		{"genesis.json", "genesis.v1", "genesis.v2"},
		{"era.json", "", `{"payloadType": "application/vnd.tallyvault.era.v2+json"}`},
		{"join.json", "", `{"payloadType": "application/vnd.tallyvault.add_nodes.v2+json"}`},
	} {
		t.Run(c.file, func(t *testing.T) {
			rewrite(t, "new/a/"+c.file, c.old, c.replacement)
			writer := " was written by a newer release"
			if strings.Contains(c.replacement, "v9.1.0") {
				writer = " was written by release v9.1.0"
			}
			paths, _ := filepath.Glob("new/a/" + c.file)
			for _, line := range []string{
				"serve --dir new/a --api-listen no-address", // so that a node which passes the check does not run
				"node doctor --dir new/a",
				"audit --genesis new/genesis.json --journal new/a",
				"backup save --genesis new/genesis.json --journal new/a copy",
				"recover start --genesis new/genesis.json --journal new/a start",
			} {
				wantUntouched(t, "new/a", line, paths[0]+writer)
			}
		})
	}
}

func TestOtherFilesOfNewerRelease(t *testing.T) {
	enterStoredData(t)
	const save, verify = "backup save --genesis new/genesis.json --journal new/a new/backup", "backup verify new/backup"
	const use = "use --genesis new/genesis.json"
	for _, c := range []struct {
		file, old, replacement string
		lines                  []string
	}{
		{"new/backup/" + format.DirFile, "", newerStamp, []string{save, verify}},
		{"new/backup/journal/mark", "mark 1", "mark 2", []string{save, verify, "audit --genesis new/genesis.json --journal new/backup/journal"}},
		{"start.incomplete/" + format.DirFile, "", newerStamp, []string{"recover start --genesis new/genesis.json --journal new/backup start"}},
		{"config/tallyvault/context.json", "", newerStamp, []string{use, "use", "use --clear", "status"}},
		{"config/tallyvault/formats/city.format", "", "# tallyvault-import-format 2\n", []string{"energy formats"}},
		{"new/agent/decisions", `"version":1`, `"version":2`, []string{"oracle explain --decision-log new/agent/decisions"}},
		{"new/keys/gate-go.key", "key v1", "key v2", []string{"key show new/keys/gate-go.key"}},
		{"new/keys/ann.json", "{", `{"version": 2,`, []string{"key show new/keys/ann.json"}},
		{"new/keys/node-a.sheet", "key v1", "key v2", []string{"node sheet new/keys/node-a.sheet"}},
		{"new/a/node.json", "node.v1", "node.v2", []string{"node show new/a/node.json"}},
		{"new/genesis.json", "genesis.v1", "genesis.v2", []string{use}},
		{"new/commands/signed.json", ".v1+", ".v2+", []string{"sign --genesis new/genesis.json --key new/keys/ann.key new/commands/signed.json"}},
		{"evidence.json", "", newerStamp, []string{"evidence verify --policy new/receipts/policy evidence.json"}},
	} {
		t.Run(c.file, func(t *testing.T) {
			rewrite(t, c.file, c.old, c.replacement)
			for _, line := range c.lines {
				wantUntouched(t, filepath.Dir(c.file), line, filepath.Base(c.file), "format version 2")
			}
		})
	}
}

// New files and directories state their version, and readers accept a stamp that no writer adds yet.
func TestStampsOfFirstVersion(t *testing.T) {
	enterStoredData(t)
	rewrite(t, "new/keys/ann.json", "{", `{"version": 1, "written_by": "v1.0.0",`)
	for line, stamped := range map[string]string{
		"node init --dir d --name d --peer-address d.example.org:7100 --api-address https://d.example.org:7200": "d/" + format.DirFile,
		"backup save --genesis new/genesis.json --journal new/a copy":                                           "copy/" + format.DirFile,
		"backup save --genesis new/genesis.json --journal new/a new/backup":                                     "new/backup/" + format.DirFile,
		"use --genesis new/genesis.json":                                                                        "config/tallyvault/context.json",
		"key show new/keys/ann.json":                                                                            "new/keys/ann.json",
	} {
		if status, out := runLine(line); status != shell.ExitDone {
			t.Errorf("%s: status %d: %s", line, status, out)
		}
		if !format.IsNewer(format.JSON(0)(stamped)) {
			t.Errorf("%s: %s has no version", line, stamped)
		}
	}
}

func TestDataOfE62c18a4IsNamed(t *testing.T) {
	enterStoredData(t)
	for _, name := range []string{"node.json", "keys/node.key", "keys/cosigner.key", "keys/sealing.key"} {
		content, err := os.ReadFile("old/a/" + name)
		if err != nil {
			t.Fatal(err)
		}
		rewrite(t, "old/never-started/"+name, "", string(content))
	}
	if err := os.CopyFS("old/bare", os.DirFS("old/a/journal")); err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{
		"serve --dir old/a",
		"serve --config settings.yaml",
		"serve --dir old/never-started --genesis new/genesis.json",
		"serve --dir new/a --genesis old/genesis.json",
		"node doctor --dir old/a",
		"node doctor --dir old/never-started",
		"node doctor --dir old/a --genesis old/genesis.json",
		"node show old/a/node.json",
		"genesis sign --dir old/never-started --yes new/genesis.json",
		"audit --genesis old/genesis.json --journal old/a",
		"audit --genesis new/genesis.json --journal old/a",
		"audit --genesis new/genesis.json --journal old/bare",
		"audit --genesis new/genesis.json --journal old/never-started",
		"backup save --genesis new/genesis.json --journal old/a copy",
		"backup save --genesis new/genesis.json --journal new/a old/a",
		"backup verify old/a",
		"recover start --genesis new/genesis.json --journal old/a start",
		"recover retire --old-node old/a era.json",
	} {
		words := []string{"written by release v0.1.0", "tallyvault migrate --help"}
		if strings.HasPrefix(line, "audit") {
			words = append(words, "receipts still verify: tallyvault receipt verify")
		}
		wantUntouched(t, "old", line, words...)
	}
	if status, _ := runLine("serve --dir old/a"); status != shell.ExitUsage {
		t.Errorf("status %d: systemd would start the node again", status)
	}
}

func TestFilesOfE62c18a4Open(t *testing.T) {
	enterStoredData(t)
	for _, secret := range []string{"encrypted.age", "old/pass"} {
		if err := os.Chmod(secret, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const sign = "sign --genesis new/genesis.json --key old/ann.key --yes "
	for _, c := range []struct {
		line, want string
		status     int
	}{
		{"key show old/ann.key", "11fbf341c794a0bbfc69be7600023622", shell.ExitDone},
		{"key show old/ann.json", "ann (admin)", shell.ExitDone},
		{"key show --passphrase-file old/pass encrypted.age", "3dff60b05c1639c1f5091e063295435c", shell.ExitDone},
		{"oracle explain --config settings.yaml", "accept reading 5 of market energy", shell.ExitDone},
		{"oracle policy check oracle_policy.json", "valid policy with 2 rules", shell.ExitDone},
		{"oracle policy check oracle_policy_faults.json", "valid policy with 4 rules", shell.ExitDone},
		{sign + "old/half.cmd", "the command is for cluster bfc3ca4bc4a19b274edda442d9f7b4a6", shell.ExitRefused},
		{sign + "set_market.json", "release v0.1.0 lack this member", shell.ExitRefused},
	} {
		if status, out := runLine(c.line); status != c.status || !strings.Contains(out, c.want) {
			t.Errorf("%s: status %d, want %d and %q: %s", c.line, status, c.status, c.want, out)
		}
	}
}

//go:build system && linux

package faults

import (
	"bytes"
	"cmp"
	endian "encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cluster/diskspace"
	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/fsm"
)

// A committee meets the troubles of nodes, one after the other. Each is seen from one node, and its runbook
// ends it.
func TestDrillsNodes(t *testing.T) {
	requireFull(t)
	t.Parallel() // with TestDrillsMoney
	withWrongClocks(t)
	r, onDisks := newTestbedOnOwnDisks(t)
	l := r.lookout(0)
	l.loseNodes(r.nodes[2], r.nodes[1])
	l.neglectMachine(r.nodes[2])
	if onDisks {
		l.fillDisk(r.nodes[2])
	}
	l.losesKeys()
	l.falsifyJournal(2)
}

// loseNodes kills one node and then another, while readings arrive.
func (l *lookout) loseNodes(first, second *node) {
	l.t.Helper()
	load := newLoad(l.testbed, 100)
	load.awaitWrites(time.Now(), resumeWithin, "the start")
	first.Kill()
	l.raised("node_silent", first.Name)
	l.raised("one_more_failure_stops_us", "committee")
	second.Kill()
	l.raised("no_majority", "committee")
	l.raised("not_final", "committee")
	rig.AwaitWithin(l.t, noticedWithin, "the screen and the API answer within a second without a majority", func() error {
		began := time.Now()
		screen := l.screen()
		_, err := l.condition("no_majority", "")
		if took := time.Since(began); took > time.Second {
			return fmt.Errorf("they took %v", took)
		}
		if !strings.Contains(screen, "commits NO: 1 of 3 nodes are running") || !strings.Contains(screen, "finalises NO") {
			return errors.New(screen)
		}
		return err
	})
	for _, n := range []*node{first, second} {
		l.follow("node-down.md", "A node is down", l.namesOf(n, ""))
	}
	l.ready()
	load.mustEnd(l.t)
	for _, c := range []string{"no_majority", "not_final", "node_silent", "one_more_failure_stops_us"} {
		l.cleared(c)
	}
}

// neglectMachine starts a node with an old release and a certificate that ends soon, and its clock goes wrong.
func (l *lookout) neglectMachine(n *node) {
	l.t.Helper()
	tls := filepath.Join(l.dir, "tls")
	certify := func(days int) {
		l.must(fmt.Sprintf("mkdir -p %[1]s; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days %d -subj /CN=%s -keyout %[1]s/key.pem -out %[1]s/cert.pem", tls, days, n.Name))
	}
	certify(10)
	older, err := rig.Build(l.t.TempDir(), "-tags", "wrongclock", "-ldflags", "-X github.com/tallyvault/tallyvault/internal/format.release=v0.0.1")
	if err != nil {
		l.t.Fatal(err)
	}
	names := l.namesOf(n, fmt.Sprintf("tls-cert: %[1]s/cert.pem\ntls-key: %[1]s/key.pem\n", tls),
		pageProgram, older, "dist/tallyvault-linux-amd64", l.program,
		"/etc/tallyvault/tls", tls, "a.example.org:7200", n.API)
	l.control("systemctl restart tallyvault", names)
	l.ready()
	own := l.testbed.lookout(l.port(n) - 1) // only the node itself knows its certificate
	l.raised("versions_differ", "committee")
	own.raised("certificate_ending", n.Name)
	n.setClock(7 * time.Second)
	l.raised("clock_off", n.Name)
	n.setClock(-40 * time.Second)
	l.raised("clock_differs", n.Name)

	l.follow("node-down.md", "A clock is wrong", names)
	l.cleared("clock_differs")
	l.cleared("clock_off")
	l.follow("upgrade.md", "2. Upgrade one node at a time", names)
	l.ready()
	l.cleared("versions_differ")
	certify(90)
	own.follow("install.md", "Renew a certificate", names)
	own.cleared("certificate_ending")
}

// fillDisk fills a node's disk, and then moves the node to a larger one.
func (l *lookout) fillDisk(n *node) {
	l.t.Helper()
	larger := newDisk(l.t, filepath.Join(l.testbed.dir, "larger"), "2G")
	names := l.namesOf(n, "", "/srv/larger-disk", larger.dir)
	n.disk().leave(10)
	l.raised("disk_low", n.Name)
	n.disk().leave(3)
	l.raised("disk_full", n.Name)
	l.follow("node-down.md", "A disk is almost full", names)

	table := filepath.Join(l.dir, "fstab")
	if err := errors.Join(os.WriteFile(table, nil, 0o600), runProgram("mount", "--bind", table, "/etc/fstab")); err != nil {
		l.t.Fatal(err)
	}
	l.t.Cleanup(func() { _ = runProgram("umount", "-l", "/etc/fstab", n.Dir) })
	l.follow("node-down.md", "Move to a larger disk", names)
	l.ready()
	l.cleared("disk_full")
	l.cleared("disk_low")
}

// leave fills the disk until so many percent are free.
func (d *disk) leave(percent uint64) {
	d.t.Helper()
	var stat syscall.Statfs_t // package diskspace reports the space that the rig has given
	err := syscall.Statfs(d.dir, &stat)
	space := diskspace.Space{Free: stat.Bavail * uint64(stat.Bsize), Total: stat.Blocks * uint64(stat.Bsize)}
	d.check(err)
	f, err := os.CreateTemp(d.dir, "ballast-")
	d.check(err)
	defer f.Close()
	d.check(syscall.Fallocate(int(f.Fd()), 0, 0, int64(space.Free-space.Total*percent/100)))
}

// losesKeys follows the page about keys: one is rotated, the new one leaks, another is lost, and one is stolen.
func (l *lookout) losesKeys() {
	l.t.Helper()
	l.must("tallyvault key new --principal sunny --role provider --genesis genesis.json --out sunny.key")
	l.must("tallyvault provider register sunny.json --key ann.key --key ben.key --submit --yes")
	l.follow("keys.md", "Rotate your own key", strings.NewReplacer())
	l.must("tallyvault key revoke sunny-2.key --key sunny-2.key --yes")
	l.raised("key_ending", "sunny")
	l.follow("keys.md", "A principal's last key expires", strings.NewReplacer())
	l.cleared("key_ending")
	l.follow("keys.md", "A key was lost", strings.NewReplacer("sunny-new", "sunny-newest", "KEY", "sunny.key"))
	l.follow("keys.md", "A key was stolen", strings.NewReplacer("sunny.", "sunny-new."))
	for _, key := range []string{"sunny", "sunny-2", "sunny-new", "sunny-newest"} {
		if out, err := l.shell("tallyvault key rotate --yes --key " + key + ".key"); err == nil {
			l.t.Errorf("%s.key still signs after it was revoked:\n%s", key, out)
		}
	}
}

// falsifyJournal changes an amount in the journal of a stopped node. The node notices that its books disagree, the
// audit finds the leaf, and a new node replaces the old one.
func (l *lookout) falsifyJournal(i int) {
	l.t.Helper()
	leaf := l.depositMuch()
	old := l.nodes[i]
	names := l.namesOf(old, "")
	l.restartFalsified(old)
	l.raised("books_disagree", old.Name)
	l.follow("alarms.md", "The ledger does not match the journal", names)
	if out, _ := l.shell("tallyvault audit --journal " + old.Dir); !strings.Contains(out, "NOT CLEAN: leaf "+leaf) {
		l.t.Errorf("the audit does not name leaf %s:\n%s", leaf, out)
	}
	l.replace(i)
	l.cleared("books_disagree")
	l.cleared("node_silent")
}

// depositMuch deposits 987654321 minor units for a new payer, and returns the leaf of the receipt.
func (l *lookout) depositMuch() (leaf string) {
	l.t.Helper()
	l.must("tallyvault key new --principal town --role payer --genesis genesis.json --out town.key")
	l.asAdmins("tallyvault payer register town.json")
	var deposited struct{ Receipts []string }
	l.read(&deposited, "tallyvault deposit --account payer/town --amount 9876543.21 --reference town --key ann.key --key ben.key --submit --yes --wait-final --json 2>/dev/null")
	l.must("tallyvault receipt get " + deposited.Receipts[0] + " --out r.tlog-proof")
	return deposited.Receipts[0]
}

// restartFalsified restarts a node, and changes the amount in the receipt of depositMuch. The opening would refuse such a
// leaf among the newest ones, and finds none in an older segment. So the leaf changes after the opening, and before the
// node's auditor reads the journal again.
func (l *lookout) restartFalsified(n *node) {
	l.t.Helper()
	l.control("systemctl stop tallyvault", l.namesOf(n, ""))
	// The auditor would continue behind its saved books, which may include the deposit.
	if err := os.RemoveAll(filepath.Join(n.Dir, "audited")); err != nil {
		l.t.Fatal(err)
	}
	l.control("systemctl start tallyvault", l.namesOf(n, ""))
	l.must("curl --fail --silent --retry 20 --retry-delay 1 --retry-connrefused http://" + n.Ops + "/livez")
	files, err := filepath.Glob(filepath.Join(n.Dir, "journal/leaves/*.plain"))
	for _, file := range files {
		changed, failed := falsify(file, "987654321", "987654322")
		n.falsified = n.falsified || changed
		err = errors.Join(err, failed)
	}
	if err != nil || !n.falsified {
		l.t.Fatalf("the deposit is not in the journal of %s: %v", n.Name, err)
	}
	l.leader() // the node itself is not ready once its scrub has found the change
}

// falsify replaces a text of equal length in the receipts of a segment, and corrects their checksums. The node may append meanwhile.
func falsify(path, old, text string) (changed bool, err error) {
	leaves, err := os.ReadFile(path)
	if err != nil {
		return false, err
	}
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return false, err
	}
	const header, recordHeader = 24, 8 // see cluster/journal/doc.go
	number := endian.BigEndian.Uint64(leaves[header-8:])
	for at := header; at+recordHeader < len(leaves); number++ {
		end := min(at+recordHeader+int(endian.BigEndian.Uint32(leaves[at:])), len(leaves))
		if record := leaves[at+recordHeader : end]; record[0] == fsm.LeafReceipt && bytes.Contains(record, []byte(old)) {
			copy(record, bytes.ReplaceAll(record, []byte(old), []byte(text)))
			covered := slices.Concat(endian.BigEndian.AppendUint64(nil, number), leaves[at:at+4], record)
			endian.BigEndian.PutUint32(leaves[at+4:], crc32.Checksum(covered, crc32.MakeTable(crc32.Castagnoli)))
			_, failed := file.WriteAt(leaves[at:end], int64(at))
			changed, err = true, errors.Join(err, failed)
		}
		at = end
	}
	return changed, errors.Join(err, file.Close())
}

// replace puts a new node in the place of an old one.
func (l *lookout) replace(i int) {
	l.t.Helper()
	l.replaceBy(i, "node-d")
	l.follow("replace-node.md", "Check the result", strings.NewReplacer())
}

// replaceBy follows the runbook for a new node with this name.
func (l *lookout) replaceBy(i int, name string) {
	l.t.Helper()
	l.startReplacement(i, name)
	l.ready()
}

// startReplacement follows it until the new node runs.
func (l *lookout) startReplacement(i int, name string) {
	l.t.Helper()
	free, err := trial.FreeAddresses(3)
	if err != nil {
		l.t.Fatal(err)
	}
	n := &node{testbed: l.testbed, Seat: trial.Seat{NodeAddresses: trial.NodeAddresses{Peer: free[0], API: free[1], Ops: free[2]}, Name: name}}
	n.Dir = filepath.Join(filepath.Dir(l.nodes[0].Dir), "replacement-"+name)
	n.process = newProcess(l.t, filepath.Join(l.testbed.dir, name+".log"))
	n.environment = []string{"TALLYVAULT_WRONG_CLOCK=" + n.clockFile()}
	url := "https://" + n.API
	watcher, err := l.committee.Client(l.committee.Admins[0], url)
	if err != nil {
		l.t.Fatal(err)
	}
	peers := ""
	for _, other := range l.nodes {
		if _, founder := l.committee.Genesis.NodeNamed(other.Name); !founder {
			peers = cmp.Or(peers, "peer-node:\n") + "  - " + filepath.Join(other.Dir, "node.json") + "\n"
		}
	}
	names := l.namesOf(n, peers, "node-d", name, "d.example.org:7100", n.Peer, "d.example.org:7200", n.API,
		"/etc/tallyvault/join.json", filepath.Join(l.dir, name+"-installed.json"))
	l.follow("replace-node.md", "Create the new node", names)
	l.must("cp " + n.Dir + "/node.json node-d.json && rm -f change.json join.json")
	l.follow("replace-node.md", "Write the replacement", l.namesOf(l.nodes[l.node], "", "node-c", l.nodes[i].Name))
	l.follow("replace-node.md", "Approve the change", strings.NewReplacer())
	l.watchers[i].Close()
	l.nodes[i], l.watchers[i], l.committee.URLs[i] = n, watcher, url
	units := l.units
	l.units = map[string]func(){"sudo systemctl enable --now tallyvault": func() { l.control("systemctl start tallyvault", names) }}
	l.follow("replace-node.md", "Start the new node", names)
	l.units = units
}

//go:build system

package scripts

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// memoryCap is the memory that a command may take to refuse a file, in KiB.
const memoryCap = 256 << 10

// capped runs a command that must refuse its input with a short message, and within the cap.
func (f *fund) capped(line, says string) {
	f.Helper()
	cmd := f.command(f.Context(), line)
	sh, err := exec.LookPath("sh")
	f.must(err)
	cmd.Path, cmd.Args = sh, append([]string{"sh", "-c", fmt.Sprint("unset GOGC; ulimit -d ", memoryCap, `; exec "$@"`), "sh"}, cmd.Args...)
	out, _ := cmd.CombinedOutput()
	if status := cmd.ProcessState.ExitCode(); status < 1 || status > 2 || !strings.Contains(string(out), says) || len(out) > 1_500 {
		f.Errorf("%s: exit status %d, want a short refusal with %q\n%.2000s", line, status, says, out)
	}
}

// replaced puts a file of zeros in the place of another while do runs. It takes no room on the disk.
func (f *fund) replaced(name string, size int64, do func()) {
	path := f.path(name)
	kept := os.Rename(path, path+".kept") == nil
	f.must(os.WriteFile(path, nil, 0o600))
	f.must(os.Truncate(path, size))
	do()
	f.must(os.Remove(path))
	if kept {
		f.must(os.Rename(path+".kept", path))
	}
}

// Each reader refuses a file that is one byte too large, and one that is larger than the memory.
func TestLargeInputs(t *testing.T) {
	t.Parallel()
	const kiB, miB, ann = 1 << 10, 1 << 20, " --key ann.key"
	f := newFund(t, "", "")
	f.run("deposit --account treasury --amount 1.00 --reference one --wait-final" + desk)
	f.run("key new --principal sola --role provider --out sola.key")
	f.run("provider register sola.json" + desk)
	f.run("agreement set --payer grant --provider sola --market mwh --from 2020-01-01 --price 1.00 --ceiling 1.00" + desk)
	f.run("policy get --out policy")
	f.run("receipt get 1 --out r.tlog-proof" + ann)
	f.run("backup save saved" + ann)
	f.run("mirror public")
	type reader struct {
		line, file string
		limit      int64
	}
	refuses := func(readers ...reader) {
		for _, r := range readers {
			for _, size := range []int64{r.limit + 1, 3 << 30} {
				f.replaced(cmp.Or(r.file, "big"), size, func() { f.capped(r.line, " bytes") })
			}
		}
	}
	refuses(
		reader{"genesis verify big", "", 1_536 * kiB},
		reader{"recover verify big --start start", "", 1_536 * kiB},
		reader{"migrate read old --old-genesis big" + ann, "", 1_536 * kiB},
		reader{"accounts --key big", "", 16 * kiB},
		reader{"provider register big" + desk, "", 16 * kiB},
		reader{"accounts --config big", "", miB},
		reader{"sign big" + ann, "", 512 * kiB},
		reader{"treasury submit big" + ann, "", 64 * kiB},
		reader{"meter register --file big" + desk, "", 16 * miB},
		reader{"agreement set big" + desk, "", 16 * miB},
		reader{"claim sign big --key vera.key", "", 64 * miB},
		reader{"treasury record-payout --statement big" + desk, "", 64 * miB},
		reader{"receipt verify big", "", 4 * miB},
		reader{"receipt verify r.tlog-proof --policy big", "", 4 * miB},
		reader{"receipt verify r.tlog-proof --policy-chain big", "", 4 * miB},
		reader{"receipt verify r.tlog-proof --witnesses big", "", 4 * miB},
		reader{"receipt verify --walk big", "", 256 * miB},
		reader{"evidence verify big --policy policy", "", 4 * miB},
		reader{"explain big" + ann, "", miB},
		reader{"readiness --gate-report big" + ann, "", miB},
		reader{"oracle agent --policy big --key vera.key --decision-log log", "", miB},
		reader{"backup verify saved", "saved/genesis.json", 1_536 * kiB},
		reader{"backup verify saved", "saved/checkpoint", 4 * miB},
		reader{"backup verify saved", "saved/policy-chain", 64 * miB},
		reader{"mirror public", "public/checkpoint", 4 * miB},
	)
	f.replaced("saved/journal/mark", 3<<30, func() { f.capped("backup verify saved", "is corrupt: journal/mark") })
	f.replaced("big", 3<<30, func() { f.capped("energy import big --dry-run", "binary data") })
	asClaim := " --month " + monthAgo(1) + " --key sola.key"
	for _, size := range []int64{64*miB + 1, 3 << 30} { // too large for a sheet, so it is read as meter data
		f.replaced("big", size, func() { f.capped("claim submit big"+asClaim, "binary data") })
	}
	f.put("deep", strings.Repeat("[", 20_000), 0o600)
	f.capped("oracle agent --policy deep --key vera.key --decision-log log", "nested more than 16 levels")
	f.put("deep", strings.Repeat(`{"rules":`, 1_500), 0o600)
	for _, line := range []string{"sign deep" + ann, "genesis verify deep", "treasury submit deep" + ann, "receipt verify r.tlog-proof --policy-chain deep"} {
		f.capped(line, "")
	}

	f.put("long", `{"`+strings.Repeat("a ", 30_000)+`":1}`, 0o600)
	f.capped("treasury submit long"+ann, "a a")
	f.put("wide.csv", strings.Repeat(",", 15*miB), 0o600)
	for _, line := range []string{"agreement set wide.csv" + desk, "meter register --file wide.csv" + desk, "treasury reconcile wide.csv" + ann, "energy import wide.csv --dry-run"} {
		f.capped(line, "wide.csv")
	}
	f.capped("claim submit wide.csv"+asClaim, "wide.csv")

	f.stopNodes()
	serve := "serve --dir fund --ops-addr 127.0.0.1:0"
	for _, name := range []string{"cluster.json", "signed.json", "members.json", "signatures.json", "checkpoint", "witnessed", "backup.json", "removed.json", "journal/mark"} {
		refuses(reader{serve, filepath.Join("fund", name), 4 * miB})
	}
	refuses(reader{serve + " --tls-cert big --tls-key big", "", 4 * miB}, reader{"audit --journal fund/journal", "fund/checkpoint", 4 * miB})
}

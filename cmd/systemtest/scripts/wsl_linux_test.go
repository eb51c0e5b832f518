//go:build system

package scripts

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

// The test connects as root, as the relay of WSL does, to the pages of another user.
func TestRootReachesThePagesOnlyUnderWSL(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("SKIPPED: only root can run the program as another user")
	}
	t.Parallel()
	f := newFund(t, "", "")
	home := f.homeOfNobody()
	open := func(env ...string) (p *rig.Process, browserArguments string) {
		cmd := exec.Command("setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", "--pdeathsig=keep",
			"./tallyvault", "open", "--genesis", "genesis.json", "--key", "ann.key")
		cmd.Dir, cmd.Env = home, slices.Concat(env, []string{"HOME=" + home, "TMPDIR=" + home, "PATH=" + home})
		p = rig.Start(t, cmd)
		rig.Await(t, "the browser", func() error {
			p.MustRun(t)
			text, _ := os.ReadFile(filepath.Join(home, "opened"))
			browserArguments = strings.TrimSpace(string(text))
			return rig.Lacks(string(text), "\n")
		})
		f.must(os.Remove(filepath.Join(home, "opened")))
		return p, browserArguments
	}

	plain, address := open()
	if _, err := visitPage(address); err == nil {
		t.Error("root gets the pages without WSL")
	}
	_, err := plain.Printed(`Refused a connection from \S+ it belongs to user 0, and you are user 65534.\s+If that was your browser`)
	f.must(err)

	inWSL, arguments := open("WSL_DISTRO_NAME=Ubuntu")
	path, converted := strings.CutPrefix(arguments, "in-windows:")
	if !converted {
		t.Fatalf("the browser got %q, and no path of Windows", arguments)
	}
	file, err := os.ReadFile(path)
	f.must(err)
	page, err := visitPage(firstGroup(`url=([^"]+)`, string(file)))
	f.must(err)
	f.must(rig.Lacks(page, "minigrids"))
	rig.Stop(t, plain, inWSL)
	if _, err := os.Stat(path); err == nil {
		t.Errorf("%s is left", path)
	}
}

// homeOfNobody returns a directory of user 65534 with the program, a key, and browsers that record their arguments.
func (f *fund) homeOfNobody() string {
	const nobody, browser = 65534, "#!/bin/sh\necho \"$@\" >opened\n"
	home, err := os.MkdirTemp("/tmp", "tallyvault-nobody-") // only root may enter the directories of the test
	f.must(err)
	f.Cleanup(func() { _ = os.RemoveAll(home) })
	f.put("xdg-open", browser, 0o600)
	f.put("explorer.exe", browser, 0o600)
	f.put("wslpath", "#!/bin/sh\necho \"in-windows:$2\"\n", 0o600)
	f.must(os.Symlink(rig.Program(), f.path("tallyvault")))
	install := exec.Command("install", "-o", strconv.Itoa(nobody), "-m", "700", "tallyvault", "genesis.json", "ann.key", "xdg-open", "explorer.exe", "wslpath", home)
	install.Dir = f.dir
	f.must(install.Run())
	f.must(os.Chown(home, nobody, nobody))
	return home
}

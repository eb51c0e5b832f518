package diskspace

import (
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/internal/testdisk"
)

func TestTypes(t *testing.T) {
	for _, c := range []struct {
		magic           uint32
		name            string
		memory, network bool
	}{
		{magicTmpfs, "tmpfs", true, false},
		{magicRamfs, "ramfs", true, false},
		{0xef53, "ext", false, false},
		{magicNFS, "nfs", false, true},
		{0x12345678, "0x12345678", false, false},
	} {
		want := Space{FileSystem: c.name, Memory: c.memory, Network: c.network}
		if got := typeOf(c.magic); got != want {
			t.Errorf("%#x: %+v, want %+v", c.magic, got, want)
		}
	}
}

// Of returns plausible values for a directory, and recognises a file system in memory
// if there is one.
func TestOf(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux reports the file system")
	}
	s, err := Of(t.TempDir())
	if err != nil || s.Total == 0 || s.Free > s.Total {
		t.Errorf("%+v, %v", s, err)
	}
	if _, err := Of("/no/such/directory"); err == nil {
		t.Error("a missing directory has free space")
	}
	if mounts, _ := os.ReadFile("/proc/mounts"); !strings.Contains(string(mounts), " /dev/shm tmpfs ") {
		t.Skip("SKIPPED: there is no /dev/shm in memory")
	}
	if s, err := Of("/dev/shm"); err != nil || !s.Memory {
		t.Errorf("/dev/shm: %+v, %v", s, err)
	}
}

func TestGivenFreeSpace(t *testing.T) {
	for percent, free := range map[string]uint64{"0": 0, "7": 7 << 30, "100": 100 << 30} {
		t.Setenv(testdisk.Variable, percent)
		if s, err := Of(t.TempDir()); err != nil || s.Free != free || s.Total != testdisk.Total {
			t.Errorf("%s percent: %+v, %v", percent, s, err)
		}
		if got := testdisk.PassOn(nil); !slices.Equal(got, []string{"TALLYVAULT_TEST_FREE_SPACE=" + percent}) {
			t.Errorf("%s percent: a child gets %q", percent, got)
		}
	}
	for _, wrong := range []string{"", "101", "-1", "50%"} {
		t.Setenv(testdisk.Variable, wrong)
		if _, given := testdisk.Free(); given || testdisk.PassOn(nil) != nil {
			t.Errorf("%q replaces the measurement", wrong)
		}
	}
}

package demo

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/tallyvault/tallyvault/internal/testdisk"
)

// VerifyInChild verifies proof files in a child process of the same program. The child
// gets an empty environment and, where the system allows it, a network namespace without
// any interface, so that it has files and nothing else.
func VerifyInChild(policy, dir string) (int, error) {
	self, err := os.Executable()
	if err != nil {
		return 0, fmt.Errorf("finding this program: %w", err)
	}
	args := []string{"receipt", "verify", "--json", "--policy", policy, dir}
	out, err := runChild(self, args, true)
	if err != nil && strings.Contains(err.Error(), "operation not permitted") {
		out, err = runChild(self, args, false)
	}
	if err != nil {
		return 0, fmt.Errorf("verifying receipts offline: %w", err)
	}
	var report struct {
		Verified int `json:"verified"`
	}
	if err := json.Unmarshal(out, &report); err != nil {
		return 0, fmt.Errorf("reading the verifier's report: %w", err)
	}
	return report.Verified, nil
}

func runChild(program string, args []string, isolated bool) ([]byte, error) {
	cmd := exec.Command(program, args...)
	cmd.Env = testdisk.PassOn([]string{})
	if isolated {
		cmd.SysProcAttr = withoutNetwork()
	}
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%w\n%s", err, stderr.String())
	}
	return out, nil
}

package demo

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"

	"github.com/tallyvault/tallyvault/internal/testdisk"
)

// VerifyInChild verifies proof files in a child process of the same program. The child
// gets an empty environment, so its result depends only on the files.
func VerifyInChild(policy, dir string) (int, error) {
	self, err := os.Executable()
	if err != nil {
		return 0, fmt.Errorf("finding the tallyvault executable: %w", err)
	}
	cmd := exec.Command(self, "receipt", "verify", "--json", "--policy", policy, dir)
	cmd.Env = testdisk.PassOn([]string{})
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return 0, fmt.Errorf("verifying receipts offline: %w\n%s", err, &stderr)
	}
	var report struct {
		Verified int `json:"verified"`
	}
	if err := json.Unmarshal(out, &report); err != nil {
		return 0, fmt.Errorf("reading the verifier's report: %w", err)
	}
	return report.Verified, nil
}

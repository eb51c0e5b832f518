package open

import (
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/internal/testrun"
)

func TestMain(m *testing.M) {
	keyfile.WorkFactor = testrun.Size(4, keyfile.WorkFactor)
	testrun.Isolated(m)
}

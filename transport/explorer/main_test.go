package explorer

import (
	"testing"

	"github.com/tallyvault/tallyvault/internal/testrun"
)

func TestMain(m *testing.M) { testrun.Isolated(m) }

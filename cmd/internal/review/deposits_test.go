package review

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/transport/api"
)

func TestADepositIsComparedWithThoseBeforeAMigration(t *testing.T) {
	s := stageAfter(t, `do admins deposit account=payer/city amount=700 reference="migration 1 payer/city"`)
	q := s.request("deposit account=payer/city amount=700 reference=B2")
	q.Migration = &Migration{
		Opening:  "migration 1 ",
		Deposits: []api.Deposit{{At: s.now.AddDate(0, 0, -3).UnixMilli(), Account: "payer/city", Amount: "700", Reference: "B1"}},
	}
	found := must(Check(t.Context(), q)).Findings
	if len(found) != 1 || !strings.Contains(found[0].Text, `with the reference "B1"`) {
		t.Errorf("want only the old deposit, and not the balance that was carried: %v", found)
	}
}

package genesis

import (
	"testing"
)

func TestDeprecatedNames(t *testing.T) {
	s := signed(t, 3)
	if s.Words() != s.Summary() || len(s.Missing()) != 0 {
		t.Errorf("missing are %v in:\n%s", s.Missing(), s.Words())
	}
	g := Genesis{Profile: ProfileProduction, BlockMs: 1_000, EpochBlocks: 3_600}
	if g.LeastDisputeWindow() != 86_400 || g.LeastTreasuryWindow() != 24 {
		t.Errorf("a day has %d blocks and %d epochs", g.LeastDisputeWindow(), g.LeastTreasuryWindow())
	}
	if who, ok := (House{Members: []Member{{Principal: "sun"}}}).Voters(func(string) string { return RoleProvider }); ok || who != "sun" {
		t.Errorf("a provider may vote: %q, %v", who, ok)
	}

	n := node("node-a", 7001)
	e, err := SignNode(n, key("node-a"), key("node-a cosigner"))
	if err != nil {
		t.Fatal(err)
	}
	statement, read, err := ReadNodeStatement(e.JSON())
	if err != nil || read != n {
		t.Fatalf("read %+v, %v", read, err)
	}
	if opened, err := (*NodeStatement).Open(&statement); err != nil || opened != n {
		t.Errorf("opened %+v, %v", opened, err)
	}
}

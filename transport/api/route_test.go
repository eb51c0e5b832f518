package api

import "testing"

func TestRouteOf(t *testing.T) {
	for got, want := range map[string]string{
		string(GetDispute.Of("energy", uint64(7))):    "/v1/disputes/energy/7",
		string(GetReceiptProof.Of(Uint64(12))):        "/v1/receipts/12.tlog-proof",
		string(GetStatementMeters.Of("a/b?c {d}")):    "/v1/statements/a%2Fb%3Fc%20%7Bd%7D/meters",
		string(GetSettlement.Of("{number}", "{x}..")): "/v1/settlements/%7Bnumber%7D/%7Bx%7D..",
	} {
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestRouteOfNeedsEveryValue(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("a route with a parameter left over was accepted")
		}
	}()
	GetDispute.Of("energy")
}

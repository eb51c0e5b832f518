package payouts

import (
	"fmt"
	"slices"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/bankname"
	"github.com/tallyvault/tallyvault/transport/api"
)

func TestHandovers(t *testing.T) {
	const list = "TV2612233F9A"
	takes := Takes{"b": {By: "ann", Document: "F"}, "c": {By: "ann", Document: "F"}, "d": {By: "ben", Document: "F"}, "e": {By: "ben", Document: list}}
	for _, tt := range []struct {
		references, document string
		most                 int
		want                 string
	}{
		{"A", "F", 400, "<nil> [A];"},
		{"D", "F", 400, ""},
		{"E", bankname.AnyList, 400, ""},
		{"D", "G", 400, "&{ben F} [D];"},
		{"CB", "F", 400, "&{ann F} [B C];"},
		{"CB", "F", 1, "&{ann F} [B];&{ann F} [C];"},
		{"EDCBA", "F", 400, "<nil> [A];&{ann F} [B C];&{ben " + list + "} [E];"},
	} {
		var transfers []Transfer
		for _, reference := range tt.references {
			transfers = append(transfers, Transfer{Withdrawal: api.Withdrawal{Reference: string(reference)}})
		}
		got := ""
		for _, h := range takes.Handovers(transfers, fsm.Take{By: "ben", Document: tt.document}, tt.most) {
			got += fmt.Sprintf("%v %v;", h.Replaces, h.References)
		}
		if got != tt.want {
			t.Errorf("%s into %s takes %q, want %q", tt.references, tt.document, got, tt.want)
		}
	}
}

func TestDocumentsWithTakes(t *testing.T) {
	var recorded []Recorded
	for _, reference := range []string{"a", "b", "c"} {
		recorded = append(recorded, Recorded{Payout: api.Payout{Reference: reference}, File: "F"})
	}
	part := FileID([]string{"a", "b"})
	whole, rest := fsm.Take{By: "ann", Document: "F"}, fsm.Take{By: "ben", Document: part}
	if all := (Documents{}).WithTakes(Takes{"a": whole, "b": whole}, recorded); all.File("A") != "F" || all.Of("c") != "" {
		t.Errorf("another computer sees %v", all)
	}

	takes := Takes{"a": rest, "b": rest, "c": whole}
	own := Documents{"a": {Document: "F", Amount: "1"}}
	if all := own.WithTakes(takes, recorded); all.Of("a") != part || all.Of("c") != "" || own.Of("a") != "F" {
		t.Errorf("after a part was taken over, the documents are %v, and those of the computer %v", all, own)
	}
	if got := takes.File(part, recorded); !slices.Equal(got, []string{"a", "b"}) {
		t.Errorf("the file has %q", got)
	}
	delete(takes, "b")
	if got := takes.File(part, recorded); got != nil {
		t.Errorf("the ID of a file that has lost a transfer stands for %q", got)
	}
}

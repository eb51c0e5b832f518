//go:build system

package browser

import (
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"testing"

	"github.com/chromedp/chromedp"
)

// verdict is a case for the verifier, with the result that package fsm/proof has.
type verdict struct {
	Name      string   `json:"name"`
	Policy    any      `json:"policy"` // a text, or those of several terms
	File      string   `json:"file"`
	Part      string   `json:"part"` // the invalid part, or ""
	Index     uint64   `json:"index"`
	Cosigners []string `json:"cosigners"`
}

// vectors is the content of a file with test vectors.
func vectors[T any](t *testing.T, path string) (out T) {
	t.Helper()
	text, err := os.ReadFile("../../../" + path)
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &out); err != nil {
		t.Fatal(err)
	}
	return out
}

// committed returns the cases in the repository.
func committed(t *testing.T) []verdict {
	t.Helper()
	receipts := vectors[struct {
		Policy    string
		Good, Bad []verdict
	}](t, "deploy/examples/vectors/receipts.json")
	policies := vectors[struct {
		Good      []string
		Bad       []struct{ Name, Text string }
		Witnessed []verdict
	}](t, "deploy/examples/vectors/policies.json")
	chain := vectors[struct {
		Terms []struct {
			From   uint64 `json:"from"`
			Policy string `json:"policy"`
		}
		Receipts []verdict
		Bad      []verdict `json:"bad_receipts"`
	}](t, "deploy/examples/vectors/chain.json")

	var out []verdict
	for _, c := range append(receipts.Good, receipts.Bad...) {
		c.Policy = receipts.Policy
		out = append(out, c)
	}
	good := receipts.Good[0]
	for i, p := range policies.Good {
		good.Name, good.Policy = fmt.Sprint("good policy ", i), p
		out = append(out, good)
	}
	out = append(out, policies.Witnessed...)
	for _, p := range policies.Bad {
		out = append(out, verdict{Name: "policy: " + p.Name, Policy: p.Text, File: good.File, Part: "policy"})
	}
	for _, c := range append(chain.Receipts, chain.Bad...) {
		c.Policy = chain.Terms
		if c.Part == "" {
			if _, err := fmt.Sscanf(regexp.MustCompile(`index \d+`).FindString(c.File), "index %d", &c.Index); err != nil {
				t.Fatal(err)
			}
		}
		out = append(out, c)
	}
	return append(out, vectors[[]verdict](t, "fsm/proof/testdata/refused.json")...)
}

// TestVerifierAgreesWithTheProgram runs the verifier of the pages on the test vectors and the cases of fsm/proof.
func TestVerifierAgreesWithTheProgram(t *testing.T) {
	t.Parallel()
	ctx := shared.tab(t)
	do(t, ctx, chromedp.Navigate(shared.pagesOf(t, admin)+"check"))
	list := committed(t)
	text, err := json.Marshal(list)
	if err != nil {
		t.Fatal(err)
	}
	got := value[[]verdict](t, ctx, `(async cases => {
		const out = [];
		for (const c of cases) {
			try {
				const r = await verifyReceipt(c.file, c.policy);
				out.push({ index: r.leaf, cosigners: r.cosigners });
			} catch (error) { out.push({ part: error.part ?? String(error) }); }
		}
		return out;
	})(`+string(text)+`)`)
	for i, want := range list {
		if want.Part != got[i].Part || want.Index != got[i].Index || !reflect.DeepEqual(want.Cosigners, got[i].Cosigners) {
			t.Errorf("%s: part %q, index %d, cosigners %v; want %q, %d, %v", want.Name, got[i].Part, got[i].Index, got[i].Cosigners, want.Part, want.Index, want.Cosigners)
		}
	}
	t.Logf("%d cases", len(list))
}

// TestVerifierRefusesEveryChange changes, removes and doubles every byte of a receipt with exactly as many
// signatures as are needed.
func TestVerifierRefusesEveryChange(t *testing.T) {
	t.Parallel()
	ctx := shared.tab(t)
	do(t, ctx, chromedp.Navigate(shared.pagesOf(t, admin)+"check"))
	text, err := json.Marshal(committed(t)[0])
	if err != nil {
		t.Fatal(err)
	}
	for _, accepted := range value[[]string](t, ctx, `(async ({ file, policy }) => {
		const good = new TextEncoder().encode(file), accepted = [];
		await verifyReceipt(receiptText(good), policy);
		const attempt = async (what, bytes) => {
			try { await verifyReceipt(receiptText(bytes), policy); accepted.push(what); } catch { /* as it must be */ }
		};
		for (let i = 0; i < good.length; i++) {
			for (const flip of [1, 0x80]) await attempt("changed " + i, good.with(i, good[i] ^ flip));
			await attempt("removed " + i, Uint8Array.of(...good.slice(0, i), ...good.slice(i + 1)));
			await attempt("doubled " + i, Uint8Array.of(...good.slice(0, i + 1), ...good.slice(i)));
		}
		return accepted;
	})(`+string(text)+`)`) {
		t.Errorf("byte %s: accepted", accepted)
	}
}

package explorer

import (
	"bytes"
	"crypto/sha256"
	_ "embed" // the page's parts
	"encoding/base64"
	"fmt"
	"html/template"
	"net/http"
	"strings"

	"github.com/go-json-experiment/json"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

//go:embed explorer.css
var style string

//go:embed verify.js
var verifier string

//go:embed paper.js
var paperScript string

//go:embed claimunits.js
var claimUnitsScript string

//go:embed claimsamples.js
var claimSamplesScript string

//go:embed claimseals.js
var claimSealsScript string

//go:embed claim.js
var claimScript string

// receiptScripts returns all scripts that check and show a receipt or the proof of a claim.
func receiptScripts() string {
	return verifier + claimUnitsScript + claimSamplesScript + claimSealsScript + claimScript + paperScript
}

// startPaper shows the receipt that is in the same file.
const startPaper = `
const { proof, policy, asset, known } = JSON.parse(document.getElementById('receipt').textContent);
showReceipt(document.getElementById('sheet'), proof, policy, asset, known).then((groups) => {
  if (!groups) return;
  const compare = document.getElementById('compare');
  compare.querySelector('.words').textContent = groups;
  compare.hidden = false;
});
`

// Paper is a receipt as one HTML file that checks itself, also without a network.
type Paper struct {
	Cluster string
	Leaf    string
	Proof   string // the receipt file
	Policy  string // the committee's keys
	Symbol  string
	Digits  uint8 // behind the point
	Known   Known
	// Claim is the name of a claim, if Proof is the proof of one and no single receipt.
	Claim string
}

// Known helps people to read a receipt of a settlement. The nodes did not sign it.
type Known struct {
	Unit  string            `json:"unit,omitempty"`  // of the market
	Names map[string]string `json:"names,omitempty"` // of provider and payer, by id
	Mean  bool              `json:"mean,omitempty"`  // the price is the mean of a series
}

// paperData is what the script of the file reads.
type paperData struct {
	Proof  string `json:"proof"`
	Policy string `json:"policy"`
	Asset  struct {
		Symbol   string `json:"symbol"`
		Decimals uint8  `json:"decimals"`
	} `json:"asset"`
	Known Known `json:"known"`
}

var paperPage = template.Must(template.ParseFS(files, "pages/paper.html"))

// HTML returns the file.
func (p Paper) HTML() ([]byte, error) {
	data := paperData{Proof: p.Proof, Policy: p.Policy, Known: p.Known}
	data.Asset.Symbol, data.Asset.Decimals = p.Symbol, p.Digits
	script := receiptScripts() + startPaper
	title := "Receipt " + p.Leaf
	if p.Claim != "" {
		title = "Claim " + p.Claim
	}
	var out bytes.Buffer
	err := paperPage.Execute(&out, map[string]any{
		"Cluster": p.Cluster, "Title": title, "Data": data,
		"Style": template.CSS(style), "Script": template.JS(script), //nolint:gosec // our own files
		"Policy": "default-src 'none'; style-src " + sourceHash(style) + "; script-src " + sourceHash(script),
	})
	if err != nil {
		return nil, fmt.Errorf("writing the receipt as a page: %w", err)
	}
	return out.Bytes(), nil
}

// dataIn decodes the JSON element of a saved page, and reports whether there is one. Names must match in their letter
// case, as in a browser.
func dataIn(file []byte, id string, data any) bool {
	_, rest, found := bytes.Cut(file, []byte(`<script type="application/json" id="`+id+`">`))
	text, _, ended := bytes.Cut(rest, []byte(`</script>`))
	return found && ended && json.Unmarshal(text, data) == nil
}

// PaperIn returns the proof in a file that [Paper.HTML] wrote, with its money and its known texts, or false for other
// files. The policy beside it is not returned, since everybody can write such a file.
func PaperIn(file []byte) (Paper, bool) {
	var data paperData
	if !dataIn(file, "receipt", &data) || data.Proof == "" {
		return Paper{}, false
	}
	return Paper{Proof: data.Proof, Symbol: data.Asset.Symbol, Digits: data.Asset.Decimals, Known: data.Known}, true
}

// ProofIn returns only the proof of [PaperIn].
func ProofIn(file []byte) ([]byte, bool) {
	p, saved := PaperIn(file)
	if !saved {
		return nil, false
	}
	return []byte(p.Proof), true
}

func sourceHash(text string) string {
	sum := sha256.Sum256([]byte(text))
	return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
}

// knownOf returns the unit and the names that belong to the receipt of a settlement, and the unit of some notices.
// Other receipts have none.
func (v *visit) knownOf(leaf string) Known {
	r := read(v, api.GetReceipt.Of(leaf), nil)
	if len(r.Body) == 0 {
		return Known{}
	}
	content, err := receipt.Parse(r.Body)
	v.fail(err)
	var known Known
	if market := MarketOf(content.Body); market != "" {
		known.Unit = v.unit(market)
	}
	if b, is := content.Body.(*fsm.SettlementReceipt); is {
		known.Mean = v.market(b.Market).Series.Governs(b.ToMeasuredAt)
		if m, is := v.meterWithParties(b.Meter); is {
			known.Names = map[string]string{m.Provider: m.ProviderDisplayName, m.Payer: m.PayerDisplayName}
		}
	}
	return known
}

// MarketOf returns the market whose unit the [Paper] of a receipt shows, or "".
func MarketOf(body any) (market string) {
	switch b := body.(type) {
	case *fsm.SettlementReceipt:
		market = b.Market
	case *fsm.NoticeReceipt:
		market, _, _ = strings.Cut(b.Fact("settlement"), "/")
		if b.Event == fsm.NoticePrices || b.Event == fsm.NoticeGap {
			market = b.Fact("market")
		}
	}
	return market
}

// paper serves a receipt as one HTML file.
func (p *Pages) paper(w http.ResponseWriter, r *http.Request) {
	v, leaf := p.visit(r), r.PathValue("leaf")
	var paper Paper
	var proof []byte
	var policies []policyFrom
	v.run(func() {
		f := v.frame("", "Receipt "+leaf)
		proof = read(v, api.GetReceiptProof.Of(leaf), nil)
		paper = Paper{Cluster: f.Cluster, Leaf: leaf, Proof: string(proof), Symbol: f.money.Symbol, Digits: f.money.Decimals, Known: v.knownOf(leaf)}
		var err error
		policies, err = v.policies()
		v.fail(err)
	})
	var file []byte
	if v.err == nil {
		paper.Policy = policyFor(policies, proof)
		file, v.err = paper.HTML()
	}
	if v.err == nil {
		w.Header().Set("Content-Disposition", `attachment; filename="receipt-`+leaf+`.html"`)
	}
	p.send(w, v, "text/html; charset=utf-8", file)
}

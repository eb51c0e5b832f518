package bankstatement

import (
	"math/big"
	"regexp"
	"slices"
	"strings"
)

// The elements of pain.002. A status can belong to the file, to a payment instruction in it, or to one transfer.
type (
	statusReport struct {
		File         string        `xml:"OrgnlGrpInfAndSts>OrgnlMsgId"`
		Status       string        `xml:"OrgnlGrpInfAndSts>GrpSts"`
		Reasons      []reason      `xml:"OrgnlGrpInfAndSts>StsRsnInf"`
		Instructions []instruction `xml:"OrgnlPmtInfAndSts"`
	}
	instruction struct {
		File      string           `xml:"OrgnlPmtInfId"`
		Status    string           `xml:"PmtInfSts"`
		Reasons   []reason         `xml:"StsRsnInf"`
		Transfers []transferStatus `xml:"TxInfAndSts"`
	}
	transferStatus struct {
		Order   string   `xml:"OrgnlEndToEndId"`
		Status  string   `xml:"TxSts"`
		Reasons []reason `xml:"StsRsnInf"`
	}
	reason struct {
		Code string   `xml:"Rsn>Cd"`
		Own  string   `xml:"Rsn>Prtry"`
		Text []string `xml:"AddtlInf"`
	}
)

// Statuses of pain.002. All others mean that the bank goes on.
const (
	rejected = "RJCT"
	partly   = "PART"
)

// duplicates are the reasons for rejecting a file or a transfer that the bank has received before.
var duplicates = []string{"AM05", "DU01", "DU02", "DU03", "DU04", "DU05", "DUPL", "RF01"}

// duplicate matches the same in words.
var duplicate = regexp.MustCompile(`(?i)dupli|dopp|dubbel|doubl|already|bereits|déjà`)

// page returns the rejections in a report.
func (r statusReport) page() page {
	p := page{name: "the report"}
	if len(r.Instructions) == 0 {
		r.Instructions = []instruction{{}}
	}
	for _, in := range r.Instructions {
		file, status, reasons := first(in.File, r.File), first(in.Status, r.Status), slices.Concat(in.Reasons, r.Reasons)
		named := false
		if strings.HasPrefix(status, "AC") {
			p.accepted = append(p.accepted, file)
		}
		for _, t := range in.Transfers {
			if first(t.Status) == "ACSC" {
				p.accepted = append(p.accepted, first(t.Order))
			}
			if first(t.Status, status) == rejected {
				p.Rejections, named = append(p.Rejections, rejection(reference(t.Order), file, slices.Concat(t.Reasons, reasons))), true
			}
		}
		whole := rejection("", file, reasons)
		switch {
		case status == rejected && len(in.Transfers) > 0:
			whole.Problem = first(whole.Problem, "the bank rejects the file, but names only some of its transfers")
		case status == partly && !named:
			whole.Problem = "the bank rejects some transfers of the file, and does not say which"
		case status != rejected:
			continue
		case len(reasons) > 0 && !slices.ContainsFunc(reasons, func(r reason) bool { return first(r.Code, "NARR") != "NARR" }):
			whole.Problem = first(whole.Problem, "the bank rejects the file in its own words, which may mean that it has received it before")
		}
		whole.Batch = true
		p.Rejections = append(p.Rejections, whole)
	}
	if len(p.Rejections) == 0 {
		p.Notes = []string{"The bank's report (pain.002) rejects no transfer. Only a statement shows that they are paid."}
	}
	return p
}

func rejection(order, file string, reasons []reason) Movement {
	m := Movement{Amount: new(big.Int), Order: order, File: file, Reversal: true}
	var texts []string
	for _, r := range reasons {
		texts = slices.Concat(texts, []string{r.Code, r.Own}, r.Text)
		if slices.Contains(duplicates, first(r.Code)) || duplicate.MatchString(r.Own+strings.Join(r.Text, " ")) {
			m.Problem = "the bank rejects it because it has received it before, so it may have paid the first one"
		}
	}
	m.Returned = first(strings.Join(filled(texts...), " "), rejected)
	m.Texts = filled(order, file, m.Returned)
	return m
}

// doubtRejections marks the rejections of what another report accepts. The file may have been uploaded twice.
func doubtRejections(list []Movement, pages []page) {
	accepted := map[string]bool{}
	for _, p := range pages {
		for _, id := range p.accepted {
			accepted[id] = id != ""
		}
	}
	for i, m := range list {
		if accepted[m.Order] || m.Batch && accepted[m.File] {
			list[i].Problem = first(m.Problem, "the bank rejects it, and accepts it in another report")
		}
	}
}

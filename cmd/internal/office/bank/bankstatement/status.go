package bankstatement

import (
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
)

// The elements of pain.002. A status can belong to the file, to a payment instruction in it, or to one transfer.
type (
	statusReport struct {
		File         string        `xml:"OrgnlGrpInfAndSts>OrgnlMsgId"`
		Status       status        `xml:"OrgnlGrpInfAndSts>GrpSts"`
		Reasons      []reason      `xml:"OrgnlGrpInfAndSts>StsRsnInf"`
		Counts       []statusCount `xml:"OrgnlGrpInfAndSts>NbOfTxsPerSts"`
		Instructions []instruction `xml:"OrgnlPmtInfAndSts"`
	}
	instruction struct {
		File      string           `xml:"OrgnlPmtInfId"`
		Status    status           `xml:"PmtInfSts"`
		Reasons   []reason         `xml:"StsRsnInf"`
		Counts    []statusCount    `xml:"NbOfTxsPerSts"`
		Transfers []transferStatus `xml:"TxInfAndSts"`
	}
	transferStatus struct {
		Order       string   `xml:"OrgnlEndToEndId"`
		Instruction string   `xml:"OrgnlInstrId"`
		Status      status   `xml:"TxSts"`
		Reasons     []reason `xml:"StsRsnInf"`
		Creditor    string   `xml:"OrgnlTxRef>Cdtr>Nm"`
		CreditorNow string   `xml:"OrgnlTxRef>Cdtr>Pty>Nm"` // from version 09 on
		Text        []string `xml:"OrgnlTxRef>RmtInf>Ustrd"`
	}
	statusCount struct {
		Number string `xml:"DtldNbOfTxs"`
		Status status `xml:"DtldSts"`
	}
	reason struct {
		Code string   `xml:"Rsn>Cd"`
		Own  string   `xml:"Rsn>Prtry"`
		Text []string `xml:"AddtlInf"`
	}
)

func (s status) code() string { return strings.ToUpper(first(s.Text, s.Code, s.Own)) }

const (
	rejected = "RJCT"
	partly   = "PART"
	changed  = "ACWC"
)

var (
	// harmless are the statuses with which the bank goes on by itself. Every other one needs a decision.
	harmless = []string{"RCVD", "RCVC", "ACTC", "ACCP", "ACFC", "ACIS", "ACPD", "ACSP", "ACWC", "ACSC", "ACCC"}
	// settled are those of them that end a transfer.
	settled = []string{"ACSC", "ACCC"}
	// mixed are the statuses of a file whose transfers have different ones.
	mixed = []string{partly, "RVCM"}
)

// Hold is a status with which the bank does not make a transfer, at least not yet.
type Hold struct {
	Meaning string
	// BeforeDebit is set if the status comes before the bank's debit, so that a debit ends it.
	BeforeDebit bool
}

// holds explains the known statuses that are neither harmless nor a rejection.
var holds = map[string]Hold{
	"RVNM": {"the recipient's name does not match the account", true},
	"RVMC": {"the recipient's name only nearly matches the account", true},
	"RVNA": {"the bank could not compare the recipient's name with the account", true},
	"RVCM": {"the names of some recipients do not match their accounts, and the bank does not say which", true},
	"PDNG": {"the bank has not decided on it yet", true},
	"PATC": {"the bank waits for a further signature", true},
	"CANC": {"it was cancelled at the bank", false},
	"BLCK": {"the bank has blocked it", false},
	"ACWP": {"the recipient's bank holds the money back", false},
	"":     {"the bank gives it no status", true},
}

// duplicates are the reasons for rejecting a file or a transfer that the bank has received before.
var duplicates = []string{"AM05", "DU01", "DU02", "DU03", "DU04", "DU05", "DUPL", "RF01"}

// duplicate matches the same in words.
var duplicate = lazyregexp.New(`(?i)dupli|dopp|dubbel|doubl|already|bereits|déjà`)

// page returns the transfers and files that a report rejects or holds.
func (r statusReport) page() page {
	p := page{name: "the report"}
	group, named := r.Status.code(), map[string]int{}
	for _, in := range r.Instructions {
		code := statusOf(in.Status, in.Reasons, group)
		in.File, in.Reasons = first(in.File, r.File), slices.Concat(in.Reasons, r.Reasons)
		p.readInstruction(in, code, named)
	}
	whole := instruction{File: first(r.File), Reasons: r.Reasons}
	switch {
	case len(r.Instructions) == 0:
		whole.Counts = r.Counts
		p.readInstruction(whole, group, named)
	case len(p.Rejections) == 0 && group != "" && !slices.Contains(harmless, group):
		p.addFile(whole, group, "the bank gives the file another status than its parts")
	default:
		p.compareCounts(whole, r.Counts, named)
	}
	if len(p.Rejections) == 0 {
		p.Notes = []string{"The bank's report (pain.002) rejects no transfer. Only a statement shows that they are paid."}
	}
	return p
}

// statusOf returns the status of a part of a file. It inherits that of the whole, unless that is harmless and the part
// has a reason of its own. Only an acceptance with a change explains one.
func statusOf(own status, reasons []reason, whole string) string {
	if len(reasons) > 0 && whole != changed && slices.Contains(harmless, whole) {
		return own.code()
	}
	return first(own.code(), whole)
}

// readInstruction reads a payment instruction with its status. inFile counts the transfers
// that the report names, by status. A status for the whole instruction counts as all of them.
func (p *page) readInstruction(in instruction, code string, inFile map[string]int) {
	p.accept(in.File, code)
	before, named := len(p.Rejections), map[string]int{}
	for _, t := range in.Transfers {
		own := statusOf(t.Status, t.Reasons, code)
		named[own]++
		inFile[own]++
		p.readTransfer(t, own, in)
	}
	explained := len(p.Rejections) > before
	switch {
	case code == rejected && len(in.Transfers) > 0:
		p.addFile(in, code, "the bank rejects the file, but names only some of its transfers")
	case code == "" && len(in.Transfers)+len(in.Counts) > 0, slices.Contains(harmless, code):
		p.compareCounts(in, in.Counts, named)
		return
	case slices.Contains(mixed, code) && explained:
		p.compareCounts(in, in.Counts, named)
		return
	default:
		p.addFile(in, code, "")
	}
	inFile[code] += maxBookings
}

// accept notes a harmless status of a file.
func (p *page) accept(id, code string) {
	if strings.HasPrefix(code, "AC") {
		p.accepted = append(p.accepted, id)
	}
	if slices.Contains(settled, code) {
		p.settled = append(p.settled, id)
	}
}

func (p *page) readTransfer(t transferStatus, code string, in instruction) {
	if slices.Contains(settled, t.Status.code()) {
		p.accept(first(t.Order), code)
	}
	if slices.Contains(harmless, code) {
		return
	}
	m := rejection(first(reference(t.Order), reference(t.Instruction)), in.File, slices.Concat(t.Reasons, in.Reasons))
	m.Party, m.Text = first(t.Creditor, t.CreditorNow), first(strings.Join(t.Text, " "))
	if code != rejected {
		m.hold(code)
	}
	m.Texts = filled(append(m.Texts, m.Text)...)
	p.Rejections = append(p.Rejections, m)
}

// compareCounts adds the whole file if the bank counts more transfers with a harmful status than it names.
func (p *page) compareCounts(in instruction, counts []statusCount, named map[string]int) {
	for _, count := range counts {
		code := count.Status.code()
		number, err := strconv.Atoi(first(count.Number))
		if !slices.Contains(harmless, code) && (err != nil || number > named[code]) {
			p.addFile(in, code, "the bank counts more transfers with the status "+code+" than it names")
		}
	}
}

// addFile adds a status of a whole file. doubt says why it may not hold for all transfers, or is "".
func (p *page) addFile(in instruction, code, doubt string) {
	m := rejection("", in.File, in.Reasons)
	m.Batch = true
	hasCode := func(r reason) bool { return first(r.Code, "NARR") != "NARR" }
	switch {
	case code == partly:
		m.Problem = "the bank rejects some transfers of the file, and does not say which"
	case code != rejected:
		m.hold(code)
	case doubt != "":
		m.Problem = first(m.Problem, doubt)
	case len(in.Reasons) > 0 && !slices.ContainsFunc(in.Reasons, hasCode):
		m.Problem = first(m.Problem, "the bank rejects the file in its own words, which may mean that it has received it before")
	}
	p.Rejections = append(p.Rejections, m)
}

// hold turns a rejection into a hold with a status.
func (m *Movement) hold(code string) {
	hold, known := holds[code]
	if !known {
		hold.Meaning = "the bank gives it a status that is not known to be harmless"
	}
	if m.Returned == rejected { // it has no reasons
		m.Returned = ""
	}
	m.Hold, m.Problem = &hold, hold.Meaning
	m.Returned = first(code + " " + m.Returned)
	m.Texts = filled(m.Order, m.File, m.Returned)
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

// withoutSettled drops the holds of transfers and files that another report shows as paid.
func withoutSettled(list []Movement, pages []page) []Movement {
	paid := map[string]bool{}
	for _, p := range pages {
		if len(p.Rejections) > 0 { // the status of a file does not overrule that of its transfer in one report
			continue
		}
		for _, id := range p.settled {
			paid[id] = id != ""
		}
	}
	return slices.DeleteFunc(list, func(m Movement) bool {
		return m.Hold != nil && m.Hold.BeforeDebit && (paid[m.Order] || paid[m.File])
	})
}

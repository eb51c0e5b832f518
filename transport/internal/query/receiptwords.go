package query

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
	"github.com/tallyvault/tallyvault/treasury"
)

// Happened says in one sentence what a receipt states, for people who look through many. Headline and detail are
// a sentence without the amount too, because lists have a column for it.
func (s State) Happened(r rights.Reader, body any) api.Happening {
	h := s.event(r, body)
	h.Detail = strings.TrimRight(h.Detail, ": ") // a reason can be empty
	h.Sentence = strings.TrimSpace(h.Headline + " " + h.Detail)
	if h.Amount != "" {
		h.Sentence += ": " + s.Amount(h.Amount)
	}
	h.Sentence = sentence.End(h.Sentence)
	return h
}

// event returns the parts of the sentence.
func (s State) event(r rights.Reader, body any) api.Happening {
	switch b := body.(type) {
	case *fsm.SettlementReceipt:
		return s.settled(r, b)
	case *fsm.ReleaseReceipt:
		settlement := "settlement " + fsm.NumberKey(b.Market, b.Settlement)
		if b.Rehearsal {
			return api.Happening{Headline: "A rehearsal ended", Detail: "with " + settlement}
		}
		return api.Happening{Headline: s.name(b.Provider) + " can withdraw", Amount: b.Net.String(), Detail: "what it earned with " + settlement}
	case *fsm.ReadingReceipt:
		if b.Status == string(oracle.Baseline) {
			return api.Happening{Headline: "Meter " + b.Meter + " counts", Detail: fmt.Sprintf("from reading %d on", b.Number)}
		}
		return api.Happening{Headline: "Meter " + b.Meter + " earned nothing", Detail: fmt.Sprintf("for reading %d: %s", b.Number, closedCause(b))}
	case *fsm.DisputeReceipt:
		if b.IsCorrection() {
			return s.corrected(b)
		}
		return s.disputed(b)
	case *fsm.FineReceipt:
		if b.Imposed.IsZero() {
			return api.Happening{Headline: s.name(b.Provider) + " paid", Amount: b.Paid.String(), Detail: "for its fines"}
		}
		return api.Happening{Headline: s.name(b.Provider) + " was fined", Amount: b.Imposed.String(), Detail: "after dispute " + fsm.NumberKey(b.Market, b.Dispute)}
	case *fsm.DisbursementReceipt:
		return s.paymentStep(b)
	case *fsm.WithdrawalReceipt:
		return s.withdrawalStep(b)
	case *fsm.ThresholdReceipt:
		return s.decided(b)
	case *fsm.NoticeReceipt:
		return s.noticed(b)
	case *fsm.EvidenceReceipt:
		return api.Happening{Headline: "Oracle " + s.name(b.Oracle) + " contradicted itself", Detail: "on reading " + fsm.NumberKey(b.Market, b.Number)}
	case *fsm.PauseReceipt:
		return api.Happening{Headline: s.name(b.By) + " paused payments", Detail: "and gave the reason: " + cmp.Or(b.Reason, "none")}
	case *fsm.CutReceipt:
		return api.Happening{Headline: "The committee signed the journal", Detail: "up to leaf " + phrase.Number(b.Size)}
	case *fsm.RulesReceipt:
		return api.Happening{Headline: "The committee follows new rules", Detail: fmt.Sprintf("with number %d", b.Rules)}
	case *fsm.PolicyReceipt:
		return api.Happening{Headline: "The committee changed"}
	}
	return api.Happening{Headline: "A receipt of an unknown kind"}
}

// name returns the display name of a principal, or its id. Lists have no room for both.
func (s State) name(principal string) string { return cmp.Or(s.DisplayName(principal), principal) }

// names returns the names of several principals, which receipts separate by commas.
func (s State) names(principals ...string) string {
	list := make([]string, 0, len(principals))
	for _, p := range principals {
		list = append(list, s.name(p))
	}
	return phrase.List(list, "and")
}

// owner returns the name of the owner of an account, or the account.
func (s State) owner(account string) string {
	if name := s.ownerName(account); name != "" {
		return name
	}
	kind, id, _ := strings.Cut(account, "/")
	if kind == "treasury" {
		return "the treasury"
	}
	return cmp.Or(id, account)
}

// settled describes a settlement by what the provider gets, or for its payer by what that one paid.
func (s State) settled(r rights.Reader, b *fsm.SettlementReceipt) api.Happening {
	quantity, from := phrase.Quantity(phrase.Decimal(b.Delta, b.Decimals), UnitOf(s, b.Market)), "from meter "+b.Meter+s.onAverage(b)
	switch {
	case b.Status == fsm.StatusRehearsal:
		return api.Happening{Headline: s.name(b.Provider) + " delivered " + quantity, Detail: from + ", in a rehearsal that moves no money"}
	case b.Status == fsm.StatusReceivable:
		return api.Happening{Headline: s.name(b.Payer) + " owes " + s.name(b.Provider), Amount: b.Gross.String(), Detail: "for " + quantity + " " + from}
	case r.Role == genesis.RolePayer && r.Principal == b.Payer:
		return api.Happening{Headline: s.name(b.Payer) + " paid " + s.name(b.Provider), Amount: b.Gross.String(), Detail: "for " + quantity + " " + from}
	case b.Net.IsZero():
		return api.Happening{Headline: s.name(b.Provider) + " earned nothing", Detail: "for " + quantity + " " + from}
	}
	return api.Happening{Headline: s.name(b.Provider) + " earned money", Amount: b.Net.String(), Detail: "for " + quantity + " " + from + ", paid by " + s.name(b.Payer)}
}

// closedCause says why a reading earned nothing.
func closedCause(b *fsm.ReadingReceipt) string {
	if b.Status == string(oracle.Superseded) {
		return "a later command replaced it"
	}
	return statedCause(b)
}

func (s State) disputed(b *fsm.DisputeReceipt) api.Happening {
	about := fmt.Sprintf("in the dispute about %s for meter %s", s.Amount(b.Gross.String()), b.Meter)
	switch {
	case b.Status == fsm.DisputeOpen:
		return api.Happening{Headline: s.name(b.Opener) + " opened a dispute", Amount: b.Gross.String(), Detail: "about a settlement of meter " + b.Meter}
	case b.Status == fsm.DisputeAgreed:
		return api.Happening{Headline: s.name(b.By) + " agreed", Detail: about}
	case b.Status == fsm.DisputeUpheld && !b.Refund.IsZero():
		return api.Happening{Headline: s.name(b.Payer) + " got money back", Amount: b.Refund.String(), Detail: fmt.Sprintf("for meter %s: %s was right in a dispute", b.Meter, s.name(b.Opener))}
	case b.Status == fsm.DisputeUpheld:
		return api.Happening{Headline: s.name(b.Opener) + " was right", Detail: about}
	}
	return api.Happening{Headline: s.name(b.Opener) + " was not right", Detail: about}
}

// paymentVerbs say what people did with a payment. The other steps follow from time and votes.
var paymentVerbs = map[string]string{
	"propose": "proposed a payment", "amend": "changed the draft of a payment", "open": "opened the vote on a payment", "confirm": "confirmed a payment",
	"rollback": "took back a payment", "cancel": "cancelled a payment", "veto": "stopped a payment",
}

func (s State) paymentStep(b *fsm.DisbursementReceipt) api.Happening {
	by, to, purpose := s.names(strings.Split(b.By, ",")...), s.owner(b.Destination), ""
	payment := "the payment to " + to
	if b.Title != "" {
		payment, purpose = "“"+b.Title+"”", " for “"+b.Title+"”"
	}
	verb, internal := paymentVerbs[b.Action], !strings.HasPrefix(b.Destination, string(treasury.PayeeAccount("")))
	switch {
	case b.Action == "vote" && b.By != "":
		verdict := " voted for"
		if fieldsOf(b.Facts)["verdict"] == fsm.VerdictReject {
			verdict = " voted against"
		}
		return api.Happening{Headline: by + verdict, Detail: payment}
	case verb != "" && b.By != "":
		return api.Happening{Headline: by + " " + verb, Amount: b.Amount.String(), Detail: "to " + to + purpose}
	case b.Action == "execute":
		return api.Happening{Headline: upper(to) + " will be paid", Amount: b.Amount.String(), Detail: strings.TrimSpace(purpose + " unless admins take the money back")}
	case b.Action == "finalize" && internal:
		return api.Happening{Headline: upper(to) + " was paid", Amount: b.Amount.String(), Detail: strings.TrimSpace(purpose)}
	}
	return api.Happening{Headline: upper(payment) + ":", Detail: b.StepText()}
}

// transferVerbs say what happened with a bank transfer. TO is its recipient, and BY those who caused the step.
var transferVerbs = map[string]string{
	"withdraw": "TO asked for a payout", "recall": "TO took back its request for a payout", "payout": "BY ordered the bank transfer to TO",
	"paid": "TO was paid by bank transfer", "failed": "The bank transfer to TO failed", "unknown": "Nobody knows yet whether the bank transfer to TO arrived",
}

// adminVerbs replace them where admins acted for the owner.
var adminVerbs = map[string]string{"withdraw": "BY began a payout to TO", "recall": "BY recalled a payout, and its money returned to TO"}

// debitVerbs replace them in the three receipts of a debit.
var debitVerbs = map[string]string{"withdraw": "BY began a debit of TO", "payout": "BY ordered a debit of TO", "paid": "TO was debited"}

func (s State) withdrawalStep(b *fsm.WithdrawalReceipt) api.Happening {
	words, payee := transferVerbs[b.Action], "(account "+b.Payee
	_, owner, _ := strings.Cut(b.Account, "/")
	switch w, known := s.Book().Withdrawal(treasury.ID(b.Withdrawal)); {
	case known && isDebit(w):
		words, payee = debitVerbs[b.Action], "("+b.Payee
	case b.Action == "withdraw" && b.By == "": // the end of a payment to a recipient outside the cluster
		words = "A bank transfer to TO is due"
	case b.By != "" && b.By != owner:
		words = cmp.Or(adminVerbs[b.Action], words)
	}
	names := strings.NewReplacer("TO", s.owner(b.Account), "BY", cmp.Or(s.names(strings.Split(b.By, ",")...), "somebody"))
	h := api.Happening{Headline: upper(names.Replace(words)), Amount: b.Amount.String(), Detail: payee}
	if b.Reference != "" {
		h.Detail += ", reference " + b.Reference
	}
	h.Detail += ")"
	return h
}

// decisions say what the admins did with each command: a verb, and behind the bar the rest. Names in braces are
// facts of the receipt. Its other readers see all facts on the page of the receipt.
var decisions = map[fsm.Type]string{
	fsm.TypeRegisterPrincipal:  "registered|{principal} as {role}",
	fsm.TypeRegisterKey:        "registered a key|of {principal}",
	fsm.TypeRevokePrincipalKey: "revoked a key|of {principal}",
	fsm.TypeRegisterMeters:     "registered meters|in market {market}: {meters}",
	fsm.TypeRebaseMeter:        "set the register|of meter {meter} anew: {reason}",
	fsm.TypeSetOracleWeight:    "set the weight|of oracle {oracle} in market {market} to {weight}",
	fsm.TypeSetMarket:          "changed the rules|of market {market}, with effect in epoch {activation_epoch}",
	fsm.TypeRollbackMarket:     "took back a change|of market {market}, that of epoch {undone_epoch}",
	fsm.TypeSetProvider:        "set|provider {provider} to {state}: {reason}",
	fsm.TypeReplaceNode:        "replaced|node {old} by {new}",
	fsm.TypeCancelReplacement:  "cancelled|the change of the committee that concerns {node}",
	fsm.TypeSetWitnesses:       "named|{witnesses} outside witnesses, and required {required}",
	fsm.TypeAddNodes:           "added|the nodes {new}",
	fsm.TypeRemoveNodes:        "removed|the nodes {old}",
	fsm.TypeRollback:           "took back|the payment {disbursement}",
	fsm.TypeUnpause:            "ended|the pause of payments",
	fsm.TypeSetHouse:           "changed the voters|of house {house}: {members} members",
	fsm.TypeSetTreasury:        "changed the rules|of the treasury",
	fsm.TypePayout:             "ordered bank transfers|for payouts",
	fsm.TypeRecordPayout:       "recorded bank transfers|of payouts",
	fsm.TypeSetPayee:           "set a bank account|of payee {payee}",
	fsm.TypeResolve:            "decided disputes|in market {market}: {disputes}",
	fsm.TypeSetAsset:           "set the currency|to {name}, written {symbol}",
	fsm.TypeSetDisplayName:     "set the name|of {id}: {display_name}",
	fsm.TypeRaiseRules:         "decided|to follow rules {rules}",
	fsm.TypeSetAgreement:       "set the agreement|of {payer} and {provider}, version {version}",
	fsm.TypeSetMeters:          "set up or changed meters|such as {meter}: {meters}",
	fsm.TypeSetAdminRules:      "set the threshold|to {threshold}, and the delay to {delay_epochs} epochs",
	fsm.TypeRevokePrincipal:    "revoked all keys|of {principal}",
	fsm.TypeSetAccount:         "set the bank account|of {account}: {address}",
	fsm.TypeDebit:              "recorded a debit|of {account} with reference {reference}: {note}",
	fsm.TypeRecall:             "recalled withdrawals|for their owners",
	fsm.TypeCorrect:            "corrected settlements|of {payer} and {provider} by {amount}: {note}",
	fsm.TypeRecordStatement:    "recorded a bank statement|of {bank_account}; lines: {recorded}",
	fsm.TypeSetPrices:          "changed the price series|of market {market}, which has prices until {priced_until}",
	fsm.TypeSetBudget:          "set the budget|for payments to {destination}: {amount} in {epochs} epochs",
}

// decided describes a command that several admins signed.
func (s State) decided(b *fsm.ThresholdReceipt) api.Happening {
	if b.Command == fsm.TypeDeposit.String() {
		headline := s.owner(b.Fact("account")) + " paid in money"
		if b.Fact("account") == string(treasury.Treasury) {
			headline = "The treasury received a deposit"
		}
		return api.Happening{Headline: headline, Amount: b.Fact("amount"), Detail: "with reference " + b.Fact("reference")}
	}
	pairs := []string{}
	for _, f := range b.Facts {
		value := f.Value
		switch f.Name {
		case "principal", "provider", "payer", "oracle":
			value = s.name(value)
		case "account":
			value = s.owner(value)
		case "address":
			value = cmp.Or(value, "none")
		case "amount":
			value = s.Amount(value)
		case "priced_until":
			value = waiting.Date(int64(ParseNumber(value)))
		case "disbursement":
			value = s.titleOf(value)
		}
		pairs = append(pairs, "{"+f.Name+"}", value)
	}
	text := strings.ReplaceAll(b.Command, "_", " ")
	for command, words := range decisions {
		if command.String() == b.Command {
			text = words
		}
	}
	verb, rest, _ := strings.Cut(text, "|")
	return api.Happening{Headline: s.names(b.Signers...) + " " + verb, Detail: strings.NewReplacer(pairs...).Replace(rest)}
}

// titleOf returns the title of a payment, or the beginning of its id if it has ended long ago.
func (s State) titleOf(id string) string {
	if d, err := s.Disbursement(id); err == nil && d.Body.Title != "" {
		return "“" + d.Body.Title + "”"
	}
	return id[:min(len(id), 12)] + "…"
}

// upper begins a sentence with a capital letter. Ids of principals stay as they are.
func upper(text string) string {
	if strings.HasPrefix(text, "the ") {
		return sentence.Capital(text)
	}
	return text
}

// noticed describes a notice.
func (s State) noticed(b *fsm.NoticeReceipt) api.Happening {
	if _, is := b.Correction(); is {
		return s.owedCorrection(b)
	}
	if prices, is := b.Prices(); is {
		return s.noticedPrices(prices)
	}
	if gap, is := b.Gap(); is {
		return s.noticedGap(gap)
	}
	command, owner := "The command "+b.Fact("command"), upper(s.owner(b.Fact("account")))
	switch b.Event {
	case fsm.NoticeCut:
		return api.Happening{Headline: "An agreement cut settlement " + b.Fact("settlement"), Detail: "of meter " + b.Fact("meter") + ": " + s.cutUnits(b)}
	case fsm.NoticeWaiting:
		return api.Happening{Headline: s.names(strings.Split(b.Fact("signers"), ",")...) + " signed " + b.Fact("command"), Detail: "and it waits for their delay until height " + b.Fact("waits_until")}
	case fsm.NoticeVetoed:
		return api.Happening{Headline: s.name(b.Fact("by")) + " stopped the waiting command " + b.Fact("command"), Detail: "with a veto: " + b.Fact("reason")}
	case fsm.NoticeReplaced:
		return api.Happening{Headline: command + " was replaced", Detail: "by a newer one while it waited"}
	case fsm.NoticeLapsed:
		return api.Happening{Headline: command + " lapsed", Detail: "without effect: " + b.Fact("cause")}
	case fsm.NoticeExecuted:
		return api.Happening{Headline: command + " took effect", Detail: "after the admins' delay"}
	case fsm.NoticeOwed:
		return api.Happening{Headline: owner + " owes money", Amount: b.Fact("amount"), Detail: "that is gone from the bank, with reference " + b.Fact("reference")}
	case fsm.NoticeTaken:
		return api.Happening{Headline: s.name(b.Fact("by")) + " took a transfer to the bank", Detail: "with reference " + b.Fact("reference") + ", in " + b.Fact("document")}
	case fsm.NoticeLine:
		headline := map[string]string{"true": "A credit", "false": "A debit"}[b.Fact("credit")] + " of the bank is " + b.Fact("state")
		return api.Happening{Headline: headline, Amount: b.Fact("amount"), Detail: "(" + b.Fact("day") + ", account " + b.Fact("bank_account") + ")"}
	case fsm.NoticeDropped:
		return api.Happening{Headline: owner + " no longer owes money", Amount: b.Fact("amount"), Detail: "with reference " + b.Fact("reference")}
	}
	return api.Happening{Headline: "A notice", Detail: "of the event " + b.Event}
}

// cutUnits lists the units that a cut leaves out.
func (s State) cutUnits(b *fsm.NoticeReceipt) string {
	market, _, _ := strings.Cut(b.Fact("settlement"), "/")
	cut := cutIn(b, new(api.Cut))
	var parts []string
	for _, part := range waiting.CutParts(cut, "outside its dates", "waiting for room below its ceiling", "lost above its ceiling") {
		parts = append(parts, phrase.Quantity(phrase.Decimal(uint64(part.Units), cut.Decimals), UnitOf(s, market))+" "+part.Words)
	}
	return phrase.List(parts, "and")
}

// corrected describes a step of a correction.
func (s State) corrected(b *fsm.DisputeReceipt) api.Happening {
	h := api.Happening{Amount: b.Gross.String(), Detail: fmt.Sprintf("for meter %s in settlement %s", b.Meter, fsm.NumberKey(b.Market, b.Settlement))}
	switch b.Status {
	case fsm.DisputeOpen:
		h.Headline = "The admins corrected a payment to " + s.name(b.Provider)
	case fsm.DisputeUpheld:
		h.Headline = s.name(b.Provider) + " paid a correction back to " + s.name(b.Payer)
	default:
		h.Headline = "The admins dropped a correction of " + s.name(b.Provider)
	}
	return h
}

// owedCorrection describes the notice that a row of a correction is owed, or was dropped.
func (s State) owedCorrection(b *fsm.NoticeReceipt) api.Happening {
	verb := " owes "
	if b.Event == fsm.NoticeDropped {
		verb = " no longer owes "
	}
	return api.Happening{
		Headline: s.name(b.Fact("provider")) + verb + s.name(b.Fact("payer")), Amount: b.Fact("amount"),
		Detail: fmt.Sprintf("for %s of meter %s in settlement %s", b.Fact("reference"), b.Fact("meter"), b.Fact("settlement")),
	}
}

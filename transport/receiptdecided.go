package transport

import (
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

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
}

// decided describes a command that several admins signed.
func (s state) decided(b *fsm.ThresholdReceipt) api.Happening {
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
		case "principal", "provider", "oracle":
			value = s.name(value)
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
func (s state) titleOf(id string) string {
	if d, err := s.disbursement(id); err == nil && d.Body.Title != "" {
		return "“" + d.Body.Title + "”"
	}
	return id[:min(len(id), 12)] + "…"
}

// upper begins a sentence with a capital letter. Ids of principals stay as they are.
func upper(text string) string {
	if strings.HasPrefix(text, "the ") {
		return "T" + text[1:]
	}
	return text
}

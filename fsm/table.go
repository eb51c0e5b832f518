package fsm

import (
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/strict"
)

// Type is the tag of a command in the log. Tags are never reused.
type Type uint16

// The commands. Tags below 100 take one signature, others the threshold.
const (
	TypeSubmitReading Type = 1
	TypeAttest        Type = 2
	TypeRotateKey     Type = 3
	TypeRevokeKey     Type = 4

	TypePropose          Type = 5
	TypeAmend            Type = 6
	TypeOpen             Type = 7
	TypeCancel           Type = 8
	TypeVote             Type = 9
	TypeQueue            Type = 10
	TypeExecute          Type = 11
	TypeVeto             Type = 12
	TypePause            Type = 13
	TypeWithdraw         Type = 14
	TypeCancelWithdrawal Type = 15
	TypeSettle           Type = 16
	TypeSubmitReadings   Type = 17
	TypeDispute          Type = 18
	TypeAgree            Type = 19
	TypeTakeTransfers    Type = 20
	TypeAttestPrices     Type = 21

	TypeRegisterPrincipal  Type = 100
	TypeRegisterKey        Type = 101
	TypeRevokePrincipalKey Type = 102
	TypeRegisterMeters     Type = 103
	TypeRebaseMeter        Type = 104
	TypeSetOracleWeight    Type = 105
	TypeSetMarket          Type = 106
	TypeDeposit            Type = 107
	TypeReplaceNode        Type = 108
	TypeCancelReplacement  Type = 109
	TypeRollback           Type = 110
	TypeUnpause            Type = 111
	TypeSetHouse           Type = 112
	TypeSetTreasury        Type = 113
	TypePayout             Type = 114
	TypeRecordPayout       Type = 115
	TypeSetPayee           Type = 116
	TypeRollbackMarket     Type = 117
	TypeSetProvider        Type = 119
	TypeResolve            Type = 118
	TypeSetAsset           Type = 120
	TypeSetDisplayName     Type = 121
	TypeRaiseRules         Type = 122
	TypeAddNodes           Type = 123
	TypeRemoveNodes        Type = 124
	TypeSetWitnesses       Type = 125

	TypeSetAgreement    Type = 126
	TypeSetMeters       Type = 127
	TypeSetAdminRules   Type = 128
	TypeRevokePrincipal Type = 129
	TypeSetAccount      Type = 130
	TypeDebit           Type = 131
	TypeRecall          Type = 132
	TypeSetBudget       Type = 133

	TypeCorrect Type = 134

	TypeRecordStatement Type = 135
	TypeSetPrices       Type = 136
)

const (
	payloadPrefix = "application/vnd.tallyvault."
	payloadSuffix = ".v1+json"
)

// Maximum lengths of payloads, in bytes. JSON allows any white space between members.
// Without these limits a key could fill the disks of all nodes with it.
const (
	shortPayload = 1 << 10         // names, numbers, hashes and keys
	textPayload  = 4 << 10         // also a short text or list, such as a reason or scopes
	longPayload  = MaxCommandBytes // lists or long texts; the frame's limit is lower
)

// commandRow describes one command in the command table.
type commandRow struct {
	tag  Type
	name string
	// payloadType is the DSSE payload type.
	payloadType string
	threshold   bool
	scope       string // the scope that the signing keys need
	maxPayload  int    // bytes
	codec       *strict.Codec
	empty       func() any // a pointer to a zero payload
}

// Scopes beyond the names of commands.
const (
	ScopeRead      = "read"
	scopeThreshold = "threshold"
	// scopeOwnKeys permits rotating and revoking keys of the signer's principal. Every
	// key has it.
	scopeOwnKeys = "own_keys"
	// scopePropose permits the commands that change one's own disbursement before its
	// vote.
	scopePropose = "propose"
	// scopeWithdraw permits withdrawals of one's own money.
	scopeWithdraw = "withdraw"
	// scopeSettle permits settling credited readings before their time.
	scopeSettle = "settle"
	// scopeDispute permits disputing settlements, and agreeing to disputes.
	scopeDispute = "dispute"
)

// commandTable is the only list of commands. It is append-only. rulesTable states from which
// rules on a command exists.
var commandTable = append([]commandRow{
	newRow[SubmitReading](TypeSubmitReading, "submit_reading", "submit_reading", shortPayload),
	newRow[Attest](TypeAttest, "attest", "attest", longPayload),
	newRow[RotateKey](TypeRotateKey, "rotate_key", scopeOwnKeys, shortPayload),
	newRow[RevokeKey](TypeRevokeKey, "revoke_key", scopeOwnKeys, shortPayload),
	newRow[Propose](TypePropose, "propose", scopePropose, longPayload),
	newRow[Amend](TypeAmend, "amend", scopePropose, longPayload),
	newRow[Open](TypeOpen, "open", scopePropose, shortPayload),
	newRow[Cancel](TypeCancel, "cancel", scopePropose, shortPayload),
	newRow[Vote](TypeVote, "vote", "vote", shortPayload),
	newRow[Queue](TypeQueue, "queue", "queue", shortPayload),
	newRow[Execute](TypeExecute, "execute", "execute", shortPayload),
	newRow[Veto](TypeVeto, "veto", "veto", textPayload),
	newRow[Pause](TypePause, "pause", "pause", textPayload),
	newRow[Withdraw](TypeWithdraw, "withdraw", scopeWithdraw, textPayload),
	newRow[CancelWithdrawal](TypeCancelWithdrawal, "cancel_withdrawal", scopeWithdraw, shortPayload),
	newRow[RegisterPrincipal](TypeRegisterPrincipal, "register_principal", scopeThreshold, textPayload),
	newRow[RegisterKey](TypeRegisterKey, "register_key", scopeThreshold, textPayload),
	newRow[RevokePrincipalKey](TypeRevokePrincipalKey, "revoke_principal_key", scopeThreshold, shortPayload),
	newRow[RegisterMeters](TypeRegisterMeters, "register_meters", scopeThreshold, longPayload),
	newRow[RebaseMeter](TypeRebaseMeter, "rebase_meter", scopeThreshold, shortPayload),
	newRow[SetOracleWeight](TypeSetOracleWeight, "set_oracle_weight", scopeThreshold, shortPayload),
	newRow[SetMarket](TypeSetMarket, "set_market", scopeThreshold, textPayload),
	newRow[Deposit](TypeDeposit, "deposit", scopeThreshold, textPayload),
	newRow[ReplaceNode](TypeReplaceNode, "replace_node", scopeThreshold, textPayload),
	newRow[CancelReplacement](TypeCancelReplacement, "cancel_replacement", scopeThreshold, shortPayload),
	newRow[Rollback](TypeRollback, "rollback", scopeThreshold, textPayload),
	newRow[Unpause](TypeUnpause, "unpause", scopeThreshold, shortPayload),
	newRow[SetHouse](TypeSetHouse, "set_house", scopeThreshold, longPayload),
	newRow[SetTreasury](TypeSetTreasury, "set_treasury", scopeThreshold, longPayload),
	newRow[Payout](TypePayout, "payout", scopeThreshold, longPayload),
	newRow[RecordPayout](TypeRecordPayout, "record_payout", scopeThreshold, longPayload),
	newRow[SetPayee](TypeSetPayee, "set_payee", scopeThreshold, textPayload),
	newRow[SubmitReadings](TypeSubmitReadings, "submit_readings", "submit_reading", longPayload),
	newRow[Settle](TypeSettle, "settle", scopeSettle, shortPayload),
	newRow[RollbackMarket](TypeRollbackMarket, "rollback_market", scopeThreshold, shortPayload),
	newRow[SetProvider](TypeSetProvider, "set_provider", scopeThreshold, textPayload),
	newRow[Dispute](TypeDispute, "dispute", scopeDispute, longPayload),
	newRow[Agree](TypeAgree, "agree", scopeDispute, longPayload),
	newRow[Resolve](TypeResolve, "resolve", scopeThreshold, longPayload),
	newRow[SetAsset](TypeSetAsset, "set_asset", scopeThreshold, shortPayload),
	newRow[SetDisplayName](TypeSetDisplayName, "set_display_name", scopeThreshold, shortPayload),
	newRow[RaiseRules](TypeRaiseRules, "raise_rules", scopeThreshold, shortPayload),
	newRow[AddNodes](TypeAddNodes, "add_nodes", scopeThreshold, longPayload),
	newRow[RemoveNodes](TypeRemoveNodes, "remove_nodes", scopeThreshold, shortPayload),
	newRow[SetWitnesses](TypeSetWitnesses, "set_witnesses", scopeThreshold, longPayload),
	newRow[SetAgreement](TypeSetAgreement, "set_agreement", scopeThreshold, longPayload),
	newRow[SetMeters](TypeSetMeters, "set_meters", scopeThreshold, longPayload),
	newRow[SetAdminRules](TypeSetAdminRules, "set_admin_rules", scopeThreshold, shortPayload),
	newRow[RevokePrincipal](TypeRevokePrincipal, "revoke_principal", scopeThreshold, shortPayload),
	newRow[SetAccount](TypeSetAccount, "set_account", scopeThreshold, textPayload),
	newRow[Debit](TypeDebit, "debit", scopeThreshold, textPayload),
	newRow[Recall](TypeRecall, "recall", scopeThreshold, longPayload),
	newRow[SetBudget](TypeSetBudget, "set_budget", scopeThreshold, shortPayload),
	newRow[Correct](TypeCorrect, "correct", scopeThreshold, longPayload),
	newRow[TakeTransfers](TypeTakeTransfers, "take_transfers", "queue", longPayload),
	newRow[RecordStatement](TypeRecordStatement, "record_statement", scopeThreshold, longPayload),
	newRow[AttestPrices](TypeAttestPrices, "attest_prices", "attest", longPayload),
	newRow[SetPrices](TypeSetPrices, "set_prices", scopeThreshold, longPayload),
}, nextCommands...)

func newRow[T any](tag Type, name, scope string, maxPayload int) commandRow {
	return commandRow{
		tag: tag, name: name, payloadType: payloadPrefix + name + payloadSuffix, scope: scope, threshold: tag >= 100,
		maxPayload: maxPayload, codec: strict.Compile(*new(T)), empty: func() any { return new(T) },
	}
}

func commandOf(tag Type) *commandRow {
	for i := range commandTable {
		if commandTable[i].tag == tag {
			return &commandTable[i]
		}
	}
	return nil
}

func commandOfPayloadType(payloadType string) *commandRow {
	for i := range commandTable {
		if commandTable[i].payloadType == payloadType {
			return &commandTable[i]
		}
	}
	return nil
}

// String returns the command's name, e.g. "submit_reading".
func (t Type) String() string {
	if s := commandOf(t); s != nil {
		return s.name
	}
	return "unknown"
}

// CommandNames returns the names of all commands in table order.
func CommandNames() []string {
	return mapped(commandTable, func(s commandRow) string { return s.name })
}

// PayloadType returns the DSSE payload type of the command.
func (t Type) PayloadType() string {
	if s := commandOf(t); s != nil {
		return s.payloadType
	}
	return payloadPrefix + t.String() + payloadSuffix
}

// NewPayload returns a pointer to a zero payload of a command by its name.
func NewPayload(name string) (payload any, t Type, ok bool) {
	for i := range commandTable {
		if commandTable[i].name == name {
			return commandTable[i].empty(), commandTable[i].tag, true
		}
	}
	return nil, 0, false
}

// RoleScopes returns the default scopes of a role. Every key also has read and own
// keys.
func RoleScopes(role string) []string {
	switch role {
	case genesis.RoleProvider:
		return []string{"submit_reading", scopeWithdraw, scopeSettle, scopeDispute}
	case genesis.RolePayer:
		return []string{scopeWithdraw, scopeSettle, scopeDispute}
	case genesis.RoleOracle:
		return []string{"attest", "vote", scopeSettle, scopeDispute}
	case genesis.RoleAdmin:
		return []string{scopeThreshold, scopePropose, "vote", "queue", "execute", "veto", "pause", scopeSettle, scopeDispute}
	}
	return nil
}

// CommandSpec describes a command for documentation and JSON Schemas. Besides `json`,
// the members of the payload may have the tags `doc` (a description), `enum` (the only
// values that the rules accept, separated by commas) and `form` (a kind of name, see
// package schema). The rules do not read these tags, but [CheckWords] reads `enum`.
type CommandSpec struct {
	Name        string
	PayloadType string
	Scope       string // the scope that the signing keys need
	Threshold   bool
	Shape       *strict.Shape
	New         func() any // a pointer to a zero payload
}

// CommandSpecs describes all commands in table order.
func CommandSpecs() []CommandSpec {
	return mapped(commandTable, func(s commandRow) CommandSpec {
		return CommandSpec{Name: s.name, PayloadType: s.payloadType, Scope: s.scope, Threshold: s.threshold, Shape: s.codec.Shape(), New: s.empty}
	})
}

// ReceiptSpec describes a kind of receipt. Its tags are the same as those of a payload.
type ReceiptSpec struct {
	Kind  string
	Shape *strict.Shape
	New   func() any // a pointer to a zero receipt
}

// ReceiptSpecs describes all kinds of receipts in table order.
func ReceiptSpecs() []ReceiptSpec {
	return mapped(receiptTable, func(r receiptRow) ReceiptSpec { return ReceiptSpec{r.kind, r.codec.Shape(), r.empty} })
}

package fsm

import (
	"slices"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

// Code is the stable name of a refusal.
type Code string

// The refusals. Their order is their precedence: an earlier check wins.
const (
	MalformedPayload   Code = "MalformedPayload"
	UnknownKey         Code = "UnknownKey"
	SignatureInvalid   Code = "SignatureInvalid"
	KeyRevoked         Code = "KeyRevoked"
	WrongCluster       Code = "WrongCluster"
	WrongEra           Code = "WrongEra"
	Expired            Code = "Expired"
	NotFound           Code = "NotFound"
	MeterMismatch      Code = "MeterMismatch"
	NonceReplay        Code = "NonceReplay"
	Unauthorized       Code = "Unauthorized"
	Paused             Code = "Paused"
	ProviderInactive   Code = "ProviderInactive"
	TimestampSkew      Code = "TimestampSkew"
	SettlementConflict Code = "SettlementConflict"
	InvalidTarget      Code = "InvalidTarget"
	InvalidTransition  Code = "InvalidTransition"
	InsufficientFunds  Code = "InsufficientFunds"
	QuorumFailed       Code = "QuorumFailed"
	StaleDependency    Code = "StaleDependency"
	CircularDependency Code = "CircularDependency"
	ExecutionFailed    Code = "ExecutionFailed"
	LimitExceeded      Code = "LimitExceeded"

	// RateLimited and Unavailable come from the API server, never from Apply.
	RateLimited Code = "RateLimited"
	Unavailable Code = "Unavailable"

	// NotActivated comes from nodes before they log a command: Apply refuses the whole entry.
	NotActivated Code = "NotActivated"
)

// codeRow explains a refusal to people.
type codeRow struct {
	code            Code
	cause, recovery string
}

// codeTable is the only list of refusal codes. The API, the command line and the
// generated documentation use it. The number of a code in an encoded outcome is its
// position here, so the table is append-only.
var codeTable = []codeRow{
	{MalformedPayload, "The payload does not fit this type of command.", "Correct the named member and sign again."},
	{UnknownKey, "The signing key is not registered in this cluster.", "Sign with a registered key (--key FILE). To register this one, send its public key file to an admin, who runs tallyvault provider register FILE --post (or payer, oracle, admin, auditor)."},
	{SignatureInvalid, "A signature is not valid for the payload.", "Sign the exact payload bytes (DSSE PAE) with the named key and send the command again."},
	{KeyRevoked, "The signing key is expired, revoked or not valid yet.", "Sign with the principal's current key."},
	{WrongCluster, "The command is for another cluster.", "Take the cluster id from genesis and sign again."},
	{WrongEra, "The command is for another era of this cluster.", "Add the new era to your genesis file (tallyvault genesis follow) and sign again."},
	{Expired, "The command has expired, or its time to live is longer than allowed.", "Sign it again with a new issued_at and expires_at."},
	{NotFound, "An object that the command names does not exist.", "Check the id. The object may have ended, or was never registered."},
	{MeterMismatch, "The signer has no such meter in this market, or the lane is that of another meter.", "Check the ids of the meter and the market; a new meter must first be registered for this provider."},
	{NonceReplay, "The nonce was already used on this lane, or the command was already decided.", "Look up the outcome by its command ID; for a new command, use last_nonce + 1."},
	{Unauthorized, "The signers are not allowed to send this command.", "Use a key with the required role and scope, or collect more signatures."},
	{Paused, "This part of the cluster is paused.", "Wait until the committee unpauses it."},
	{ProviderInactive, "The committee has suspended the provider.", "Read who suspended it and why: tallyvault explain provider/NAME. The admins can readmit it: tallyvault provider readmit NAME --reason TEXT --post."},
	{TimestampSkew, "A time in the command differs too much from the cluster's time.", "Correct the clock by the value of now and sign again."},
	{SettlementConflict, "The command conflicts with data that is already recorded.", "See the reason; a closed reading cannot be submitted again."},
	{InvalidTarget, "The account cannot be used for this transfer.", "Check the account and the asset. Register a payee before you pay it, and state its registered address."},
	{InvalidTransition, "The object's state does not allow this step.", "Take one of the allowed steps."},
	{InsufficientFunds, "The account does not have enough money.", "Deposit the difference; waiting payments then continue automatically."},
	{QuorumFailed, "Too little oracle weight attested to the reading in time.", "Ask the oracles for the reason, and submit a newer reading."},
	{StaleDependency, "A dependency ended without being finalized.", "Propose it again without the dependency that ended."},
	{CircularDependency, "The dependencies form a cycle.", "Remove one of the named dependencies."},
	{ExecutionFailed, "The execution failed.", "See the reason that is recorded with the object."},
	{LimitExceeded, "A limit is reached.", "Send less, or wait until there is room."},
	{RateLimited, "Too many requests from this address or key.", "Wait for the time given in Retry-After."},
	{Unavailable, "The node cannot serve the request now, or the outcome is not known yet.", "Send the same bytes again; resending is always safe."},
	{NotActivated, "The command needs a later protocol version than the committee runs.", "Install the named release on the nodes. Then let the admins activate its protocol version: tallyvault rules raise --newest --post."},
}

// Codes returns all codes in table order.
func Codes() []Code { return mapped(codeTable, func(r codeRow) Code { return r.code }) }

func (c Code) row() (number int, r codeRow) {
	for i, r := range codeTable {
		if r.code == c {
			return i + 1, r
		}
	}
	panic("fsm: code " + string(c) + " is not in the table")
}

// Known reports whether the code is in the table.
func (c Code) Known() bool {
	return slices.ContainsFunc(codeTable, func(r codeRow) bool { return r.code == c })
}

// Cause returns one sentence about the reason of the refusal.
func (c Code) Cause() string { _, r := c.row(); return r.cause }

// Recovery returns one sentence about the next step.
func (c Code) Recovery() string { _, r := c.row(); return r.recovery }

// maxDetail bounds the message of a parser, in bytes.
const maxDetail = 300

// Field is one fact of a refusal or of an outcome.
type Field struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// Refusal is the expected and replicated rejection of a command.
type Refusal struct {
	Code   Code
	Fields []Field
}

// Error returns the code and the facts in one line. The notice lapsed contains it, so its form is part of the rules.
func (r *Refusal) Error() string {
	var b strings.Builder
	b.WriteString(string(r.Code))
	for i, f := range r.Fields {
		b.WriteString([]string{" (", ", "}[min(i, 1)])
		b.WriteString(f.Name + " " + f.Value)
	}
	if len(r.Fields) > 0 {
		b.WriteString(")")
	}
	return b.String()
}

// Field returns the value of a named fact, or "".
func (r *Refusal) Field(name string) string { return fieldNamed(r.Fields, name) }

func refuse(code Code, fields ...Field) *Refusal { return &Refusal{Code: code, Fields: fields} }

// malformedField refuses the value of one member of a payload.
func malformedField(field, reason string) *Refusal {
	return refuse(MalformedPayload, Field{"field", field}, Field{"reason", reason})
}

func outOfRange(field string) *Refusal { return malformedField(field, "out_of_range") }

func notFound(kind, id string) *Refusal {
	return refuse(NotFound, Field{"kind", kind}, Field{"id", clip(id)})
}

func limitExceeded(limit string, most uint64) *Refusal {
	return refuse(LimitExceeded, Field{"limit", limit}, number("max", most))
}

func number(name string, v uint64) Field { return Field{name, strconv.FormatUint(v, 10)} }

func millis(name string, v int64) Field { return Field{name, strconv.FormatInt(v, 10)} }

// malformed makes a refusal with the message of a parser. The parser is pinned to one
// version, but its messages are no replicated fact: see Outcome.Link.
func malformed(err error) *Refusal {
	words := err.Error()
	return refuse(MalformedPayload, Field{"detail", strings.ToValidUTF8(words[:min(len(words), maxDetail)], "")})
}

func fromOracle(r *oracle.Refusal) *Refusal {
	if r == nil {
		return nil
	}
	return &Refusal{Code(r.Code), mapped(r.Fields, func(f oracle.Field) Field { return Field{f.Name, clip(f.Value)} })}
}

func fromTreasury(r *treasury.Refusal) *Refusal {
	if r == nil {
		return nil
	}
	return &Refusal{Code(r.Code), mapped(r.Fields, func(f treasury.Field) Field { return Field{f.Name, clip(f.Value)} })}
}

// clip shortens a string for an outcome, at the end of a character. The string may be
// anything that somebody signed.
func clip(s string) string {
	return strings.ToValidUTF8(s[:min(len(s), maxQuoted)], "")
}

// maxQuoted bounds quoted strings, in bytes. Every valid id and account is shorter.
const maxQuoted = 128

package fsm

import (
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/strict"
)

// Amount is a number of minor units. In JSON it is a decimal string.
type Amount = strict.Amount

// Header begins the payload of every single-signature command.
type Header struct {
	Cluster   [16]byte `json:"cluster" doc:"id of the cluster: the first 16 bytes of SHA-256 of the genesis payload"`
	Era       string   `json:"era" doc:"era of the cluster, <number>-<hash>; /v1/status returns it" form:"era"`
	Lane      string   `json:"lane" doc:"nonce sequence of the key: 0 to 15, or m/ and the meter" form:"lane"`
	Nonce     uint64   `json:"nonce" doc:"above the lane's last one, by 2^20 at most"`
	IssuedAt  int64    `json:"issued_at" doc:"when it was signed, unix ms"`
	ExpiresAt int64    `json:"expires_at" doc:"unix ms; at most 24 hours after issued_at"`
	// Signer is the id of the signing key. An identity is a hash of the payload alone,
	// so only this member distinguishes equal payloads of two signers. Signers that may
	// send the same content at the same time, such as oracles, must set it.
	Signer *[16]byte `json:"signer" doc:"id of the signing key; keeps equal payloads of two signers apart"`
}

// single returns the header. Every payload that embeds Header promotes it.
func (h *Header) single() *Header { return h }

// ThresholdHeader begins the payload of every threshold command.
type ThresholdHeader struct {
	Cluster   [16]byte `json:"cluster" doc:"id of the cluster: the first 16 bytes of SHA-256 of the genesis payload"`
	Era       string   `json:"era" doc:"era of the cluster, <number>-<hash>; /v1/status returns it" form:"era"`
	Salt      [16]byte `json:"salt" doc:"random; distinguishes the command from an earlier one with the same content"`
	IssuedAt  int64    `json:"issued_at" doc:"when it was signed, unix ms"`
	ExpiresAt int64    `json:"expires_at" doc:"unix ms; at most 30 days after issued_at"`
}

// threshold returns the header. Every payload that embeds ThresholdHeader promotes it.
func (h *ThresholdHeader) threshold() *ThresholdHeader { return h }

// Quality is the meter's report about itself.
type Quality struct {
	ClockSync   string `json:"clock_sync" doc:"a short word such as ntp, or empty" form:"word"`
	MeterStatus string `json:"meter_status" doc:"a short word such as ok, or empty" form:"word"`
}

// SubmitReading is a register value of a meter, signed by the meter's provider.
type SubmitReading struct {
	Header     `doc:"A provider's signed register value."`
	Market     string    `json:"market" form:"id"`
	Meter      string    `json:"meter" form:"id"`
	Register   uint64    `json:"register" doc:"cumulative register, in 10^-decimals of the market's unit"`
	MeasuredAt int64     `json:"measured_at" doc:"unix ms; after that of the meter's last closed reading"`
	Quality    Quality   `json:"quality"`
	Supersedes *[32]byte `json:"supersedes" doc:"ID of the pending reading that this one replaces"`
}

// Attest holds an oracle's verdicts on ranges of readings.
type Attest struct {
	Header  `doc:"An oracle's verdicts on ranges of readings."`
	Market  string          `json:"market" form:"id"`
	Ranges  []AttestedRange `json:"ranges" doc:"1 to 64, ascending and disjoint"`
	Rejects []uint64        `json:"rejects,optional" doc:"numbers in the ranges that the oracle rejects, ascending"`
	Values  []ObservedValue `json:"values,optional" doc:"what the oracle observed itself, ascending by number"`

	Exclusions []Exclusion `json:"exclusions,optional" doc:"excluded totals of the meters of accepted readings, ascending by number"`
}

// AttestedRange is a range of reading numbers, both ends included, with SHA-256 over
// the identities of the readings in order.
type AttestedRange struct {
	From uint64   `json:"from" doc:"first reading number"`
	To   uint64   `json:"to" doc:"last reading number"`
	Hash [32]byte `json:"hash" doc:"SHA-256 over the identities of the readings in order"`
}

// ObservedValue is the register value that the oracle itself observed for a reading.
type ObservedValue struct {
	Number   uint64 `json:"number" doc:"reading number"`
	Register uint64 `json:"register" doc:"register value that the oracle observed"`
}

// Exclusion is the excluded total of a meter with a reading: the units of its register that
// do not count. An oracle that states none agrees with the meter's total.
type Exclusion struct {
	Number uint64 `json:"number" doc:"reading number"`
	Total  uint64 `json:"total" doc:"all register units of the meter that do not count, from its last rebase on"`
	Reason string `json:"reason" doc:"the physical limit that the meter exceeded; from protocol version 2 on also the finding of a verifier" enum:"rate,step,night,dark,not_found,not_working,duplicate,ineligible,no_evidence,sample"`
}

// Settle settles the credited readings of a meter before their time.
type Settle struct {
	Header     `doc:"Settles the credited readings of a meter before their time, in a market of mode batch."`
	Meter      string `json:"meter" form:"id"`
	MeasuredAt int64  `json:"measured_at,optional" doc:"unix ms of a reading that the settlement must cover"`
}

// RotateKey replaces the signing key by a new key of the same principal. The old key
// stays valid for OverlapBlocks heights.
type RotateKey struct {
	Header        `doc:"Replaces the signing key by a new one of the same principal; the old one stays valid for a while."`
	PublicKey     [32]byte `json:"public_key" doc:"Ed25519 public key"`
	Proof         [64]byte `json:"proof" doc:"proof of possession: a signature by the new key"`
	OverlapBlocks uint64   `json:"overlap_blocks" doc:"heights for which the old key stays valid"`
}

// RevokeKey immediately ends a key of the signer's own principal.
type RevokeKey struct {
	Header `doc:"Immediately ends a key of the signer's own principal."`
	Key    [16]byte `json:"key" doc:"key id"`
}

// RegisterPrincipal registers a new principal with a first key.
type RegisterPrincipal struct {
	ThresholdHeader `doc:"Registers a new principal with a first key."`
	Principal       string   `json:"principal" form:"id"`
	Role            string   `json:"role" enum:"admin,oracle,provider,payer,auditor"`
	DisplayName     string   `json:"display_name,optional" doc:"name that people read beside the id, such as Green Credit Union"`
	Scopes          []string `json:"scopes,optional" enum:"read,submit_reading,withdraw,attest,vote,threshold,propose,queue,execute,veto,pause,settle,dispute" doc:"a subset of the role's scopes; all of them if absent"`
	PublicKey       [32]byte `json:"public_key" doc:"Ed25519 public key"`
	Proof           [64]byte `json:"proof" doc:"proof of possession: a signature by the new key"`
}

// RegisterKey gives a principal another key. A key that it replaces ends immediately.
type RegisterKey struct {
	ThresholdHeader `doc:"Gives a principal another key. A key that it replaces ends immediately."`
	Principal       string    `json:"principal" form:"id"`
	Scopes          []string  `json:"scopes,optional" enum:"read,submit_reading,withdraw,attest,vote,threshold,propose,queue,execute,veto,pause,settle,dispute" doc:"a subset of the role's scopes; all of them if absent"`
	PublicKey       [32]byte  `json:"public_key" doc:"Ed25519 public key"`
	Proof           [64]byte  `json:"proof" doc:"proof of possession: a signature by the new key"`
	Replaces        *[16]byte `json:"replaces" doc:"id of the key that ends"`
}

// RevokePrincipalKey immediately ends a key of another principal.
type RevokePrincipalKey struct {
	ThresholdHeader `doc:"Immediately ends a key of another principal."`
	Key             [16]byte `json:"key" doc:"key id"`
}

// RegisterMeters registers either all of the meters or none.
type RegisterMeters struct {
	ThresholdHeader `doc:"Registers meters of one market: either all of them or none."`
	Market          string     `json:"market" form:"id"`
	Meters          []MeterRow `json:"meters"`
}

// MeterRow is one meter to register. A register unit is 10^-Decimals of the market's
// unit.
type MeterRow struct {
	Meter      string `json:"meter" form:"id"`
	Provider   string `json:"provider" form:"id"`
	Payer      string `json:"payer" form:"id"`
	Capacity   uint64 `json:"capacity" doc:"maximum register units per hour"`
	IntervalMs int64  `json:"interval_ms" doc:"expected time between readings"`
	Decimals   uint8  `json:"decimals" doc:"registers count 10^-decimals of the market's unit, at most 9"`
	CountsFrom int64  `json:"counts_from,optional" doc:"unix ms from which the meter's units count; by default its registration. A first reading from long before needs oracles that observed the register"`
}

// RebaseMeter sets a new base for a meter's register after a roll-over or a swap.
type RebaseMeter struct {
	ThresholdHeader `doc:"Sets a new base for a meter's register after a roll-over of the register or a swap of the meter."`
	Meter           string `json:"meter" form:"id"`
	Register        uint64 `json:"register" doc:"the new base"`
	MeasuredAt      int64  `json:"measured_at" doc:"unix ms; not before the old base"`
	Reason          string `json:"reason" enum:"rollover,swap"`
}

// SetOracleWeight changes an oracle's weight from the next epoch on.
type SetOracleWeight struct {
	ThresholdHeader `doc:"Changes an oracle's weight from the next epoch on."`
	genesis.OracleWeight
}

// SetMarket adds a market, or replaces the row of an existing one from an epoch on.
type SetMarket struct {
	ThresholdHeader `doc:"Adds a market, or replaces the row of an existing one from an epoch on."`
	genesis.Market
	ActivationEpoch uint64 `json:"activation_epoch" doc:"first epoch in which the row applies; from protocol version 2 on, 0 replaces the row from the beginning while the market has credited nothing"`
}

// RollbackMarket undoes a change of a market's row.
type RollbackMarket struct {
	ThresholdHeader `doc:"Cancels a planned change of a market. For 24 epochs, it also undoes the newest valid one: the row before it returns with the next epoch."`
	Market          string `json:"market" form:"id"`
	ActivationEpoch uint64 `json:"activation_epoch" doc:"the activation epoch of the change"`
}

// Deposit records money received from outside the cluster, once for each reference.
type Deposit struct {
	ThresholdHeader `doc:"Records money received from outside the cluster, once for each reference."`
	Account         string `json:"account" doc:"treasury, payer/<id> or provider/<id>" form:"account"`
	Asset           string `json:"asset" form:"asset"`
	Amount          Amount `json:"amount" doc:"minor units"`
	Reference       string `json:"reference" doc:"identifies the payment outside the cluster, e.g. a line of a bank statement; upper and lower case and additional spaces make no difference. ASCII and the letters of Latin-1"`
}

// ReplaceNode replaces an active node by a new one.
type ReplaceNode struct {
	ThresholdHeader `doc:"Replaces an active node by a new one."`
	Old             string             `json:"old" doc:"name of the active node" form:"id"`
	Node            genesis.SignedNode `json:"node" doc:"the parts of the new node's node.json"`
	SealedLogKey    genesis.SealedKey  `json:"sealed_log_key" doc:"the journal's log key, sealed to the new node"`
}

// Newcomers returns the node that joins.
func (b *ReplaceNode) Newcomers() []Newcomer { return []Newcomer{{b.Node, b.SealedLogKey}} }

// A Newcomer is a node that joins the committee.
type Newcomer struct {
	Node         genesis.SignedNode `json:"node" doc:"the parts of the new node's node.json"`
	SealedLogKey genesis.SealedKey  `json:"sealed_log_key" doc:"the journal's log key, sealed to the new node"`
}

// AddNodes lets two more nodes join.
type AddNodes struct {
	ThresholdHeader `doc:"Lets two more nodes join a committee of three or five."`
	Nodes           []Newcomer `json:"nodes" doc:"exactly two"`
	Faulty          *uint32    `json:"faulty" doc:"f: how many nodes of the larger committee may be Byzantine; without it, f stays as it is"`
}

// RemoveNodes lets two nodes leave.
type RemoveNodes struct {
	ThresholdHeader `doc:"Lets two nodes leave a committee of five or seven."`
	Nodes           []string `json:"nodes" doc:"names of exactly two active nodes"`
	Faulty          *uint32  `json:"faulty" doc:"f: how many nodes of the smaller committee may be Byzantine; without it, f stays as it is"`
}

// CancelReplacement cancels the pending change of the committee.
type CancelReplacement struct {
	ThresholdHeader `doc:"Cancels the pending change of the committee."`
	Node            string `json:"node" doc:"a joining node, or one that remove_nodes names" form:"id"`
}

// DisbursementBody is the content of a disbursement; see package treasury.
type DisbursementBody struct {
	Title                string            `json:"title" doc:"one line, at most 200 bytes"`
	Summary              string            `json:"summary,optional" doc:"at most 2,000 bytes"`
	Destination          string            `json:"destination" doc:"account: provider/<name>, payer/<name>, or payee/<name> for a registered recipient outside the cluster"`
	Payee                string            `json:"payee,optional" doc:"only for a payee account, and required there: its registered payment address, e.g. an IBAN"`
	Amount               Amount            `json:"amount" doc:"minor units"`
	Memo                 string            `json:"memo,optional" doc:"at most 8,192 bytes"`
	Deps                 [][32]byte        `json:"deps,optional" doc:"at most 100 disbursements that must be finalized first"`
	ScheduledEpoch       uint64            `json:"scheduled_epoch,optional" doc:"earliest epoch of the execution; it can only delay the execution"`
	ExpectedReceipts     []ExpectedReceipt `json:"expected_receipts,optional" doc:"receipts that the recipient will present; their sum equals the amount"`
	Quorum               []genesis.Quorum  `json:"quorum,optional" doc:"in order of house; at least the quorum of the bracket"`
	VoteWindowEpochs     uint64            `json:"vote_window_epochs,optional" doc:"at least the bracket's value, which is the default"`
	TimelockEpochs       uint64            `json:"timelock_epochs,optional" doc:"at least the bracket's value, which is the default"`
	RollbackWindowEpochs uint64            `json:"rollback_window_epochs,optional" doc:"at least the bracket's value, which is the default"`
}

// ExpectedReceipt is a receipt that the recipient will present.
type ExpectedReceipt struct {
	Account string `json:"account" doc:"recipient or purpose, at most 128 bytes"`
	Amount  Amount `json:"amount" doc:"minor units"`
}

// Propose proposes a disbursement as a draft. The identity of the command is the
// disbursement's id.
type Propose struct {
	Header `doc:"Proposes a disbursement as a draft. The command ID is the disbursement's id."`
	DisbursementBody
}

// Amend replaces the body of one of the signer's drafts.
type Amend struct {
	Header       `doc:"Replaces the body of one of the signer's drafts."`
	Disbursement [32]byte `json:"disbursement"`
	DisbursementBody
}

// Open opens the vote on one of the signer's drafts.
type Open struct {
	Header       `doc:"Opens the vote on one of the signer's drafts. Houses and terms are fixed from then on."`
	Disbursement [32]byte `json:"disbursement"`
}

// Cancel cancels one of the signer's drafts.
type Cancel struct {
	Header       `doc:"Cancels one of the signer's drafts."`
	Disbursement [32]byte `json:"disbursement"`
}

// Vote is the signer's only and final vote on a disbursement.
type Vote struct {
	Header       `doc:"Casts the signer's only and final vote on a disbursement."`
	Disbursement [32]byte `json:"disbursement"`
	Content      [32]byte `json:"content" doc:"hash of the disbursement's body"`
	Verdict      string   `json:"verdict" enum:"approve,reject"`
}

// The verdicts of a vote.
const (
	VerdictApprove = "approve"
	VerdictReject  = "reject"
)

// Queue attempts at once the step that would otherwise happen at the next due height:
// counting the votes, reserving the amount or starting the timelock.
type Queue struct {
	Header       `doc:"Attempts the next step after the vote immediately: counting the votes, reserving the amount or starting the timelock. It skips no window."`
	Disbursement [32]byte `json:"disbursement"`
}

// Execute attempts the execution at once, and confirms it if the amount needs two
// admins.
type Execute struct {
	Header       `doc:"Attempts to execute a disbursement after its timelock, and confirms it if the amount needs the confirmation of two admins. It skips no window."`
	Disbursement [32]byte `json:"disbursement"`
}

// Veto ends a disbursement that has not been executed yet.
type Veto struct {
	Header       `doc:"Ends a disbursement that has not been executed yet, or a threshold command that waits for the admins' delay."`
	Disbursement [32]byte `json:"disbursement" doc:"or the ID of the waiting command"`
	Reason       string   `json:"reason" doc:"one line, at most 256 bytes"`
}

// Pause stops the outflows of a scope.
type Pause struct {
	Header `doc:"Stops the outflows of the treasury, or all outflows including withdrawals and payouts."`
	Scope  string `json:"scope" enum:"treasury,all"`
	Reason string `json:"reason" doc:"one line, at most 256 bytes"`
}

// Withdraw requests a payment from the signer's own account.
type Withdraw struct {
	Header `doc:"Requests a payment from the signer's own account. The amount is held from then on. The command ID is the withdrawal's id."`
	Amount Amount `json:"amount" doc:"minor units"`
	Payee  string `json:"payee" doc:"where to pay the money, e.g. an IBAN, at most 512 bytes"`
}

// CancelWithdrawal cancels a withdrawal that has not been paid yet.
type CancelWithdrawal struct {
	Header     `doc:"Cancels one of the signer's withdrawals, unless its payment is on its way."`
	Withdrawal [32]byte `json:"withdrawal"`
}

// Rollback reverses an executed disbursement within its rollback window.
type Rollback struct {
	ThresholdHeader `doc:"Reverses an executed disbursement within its rollback window by compensating transfers."`
	Disbursement    [32]byte `json:"disbursement"`
	Reason          string   `json:"reason" doc:"one line, at most 256 bytes"`
}

// Unpause resumes the outflows of a scope.
type Unpause struct {
	ThresholdHeader `doc:"Resumes the outflows of a scope."`
	Scope           string `json:"scope" enum:"treasury,all"`
}

// SetHouse replaces a house of voters. A house without members is dissolved.
type SetHouse struct {
	ThresholdHeader `doc:"Replaces a house of voters. A house without members is dissolved. Open votes continue with the houses as they were when the vote was opened."`
	genesis.House
}

// SetTreasury replaces the rules of the treasury.
type SetTreasury struct {
	ThresholdHeader `doc:"Replaces the rules of the treasury: grace, caps, four eyes and brackets. Open disbursements keep their terms."`
	genesis.Treasury
}

// MaxPayouts is the largest number of payments in one command.
const MaxPayouts = 400

// PaymentTerms repeat the terms of a withdrawal, so that every admin reads in the command itself who gets how
// much. The cluster refuses a command with other terms than those of its withdrawal. Without them, one admin
// could have the payment of another withdrawal approved than the others believe.
type PaymentTerms struct {
	Account string `json:"account,optional" doc:"account of the withdrawal, as the cluster has it" form:"account"`
	Amount  Amount `json:"amount,optional" doc:"amount of the withdrawal in minor units"`
	Payee   string `json:"payee,optional" doc:"payment address of the withdrawal, character by character"`
}

// Payout records the references of the bank transfers that pay withdrawals: one, or a list of them.
type Payout struct {
	ThresholdHeader `doc:"Records the references of the payments that the committee makes outside the cluster for withdrawals: either one withdrawal with its reference, or a list. From protocol version 2 on, a payment with terms and without a withdrawal makes the withdrawal itself, only to a registered account."`
	Withdrawal      [32]byte `json:"withdrawal,optional"`
	Reference       string   `json:"reference,optional" doc:"identifies the payment outside the cluster; can be used only once, whatever its upper and lower case and spaces are. ASCII and the letters of Latin-1"`
	PaymentTerms
	Payouts []PayoutRow `json:"payouts,optional" doc:"1 to 400 payments; each is recorded or refused separately"`
}

// PayoutRow is one payment in the list of a Payout.
type PayoutRow struct {
	Withdrawal [32]byte `json:"withdrawal"`
	Reference  string   `json:"reference" doc:"as in a command for one payment"`
	PaymentTerms
}

// RecordPayout records the results of payments outside the cluster: one, or a list of them.
type RecordPayout struct {
	ThresholdHeader `doc:"Records the results of payments outside the cluster: either one, or a list. The result unknown blocks another attempt until it is resolved. During the pause after a recovery, the result paid with terms and without a withdrawal records a payment whose withdrawal was lost, and debits the account as soon as it has the money. Until then the result failed with the same account, amount and reference deletes that record."`
	Withdrawal      [32]byte `json:"withdrawal,optional"`
	Reference       string   `json:"reference,optional"`
	Result          string   `json:"result,optional" enum:"paid,failed,unknown"`
	PaymentTerms
	Results []PayoutResult `json:"results,optional" doc:"1 to 400 results; each is recorded or refused separately"`
}

// PayoutResult is one result in the list of a RecordPayout.
type PayoutResult struct {
	Withdrawal [32]byte `json:"withdrawal"`
	Reference  string   `json:"reference"`
	Result     string   `json:"result" enum:"paid,failed,unknown"`
	PaymentTerms
}

// SetPayee registers a recipient outside the cluster with its one payment address. An
// empty address removes the payee.
type SetPayee struct {
	ThresholdHeader `doc:"Registers a recipient outside the cluster with its one payment address, or replaces the address. An empty address removes the payee."`
	Payee           string `json:"payee" doc:"name; the account is payee/<name>" form:"id"`
	Address         string `json:"address,optional" doc:"where to pay the money, e.g. an IBAN: ASCII and the letters of Latin-1, at most 128 bytes; belongs to one payee"`
}

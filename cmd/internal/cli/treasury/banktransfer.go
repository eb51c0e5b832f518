package treasury

import (
	"fmt"

	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// transferClause describes the bank transfer to a recipient outside the cluster. It begins with a verb.
func transferClause(t api.BankTransfer) string {
	at, reference := words.Time(t.At), fmt.Sprintf("%+q", t.Reference)
	if t.Reference == "" && t.State == treasury.Unknown.String() {
		return "was open at a recovery, so the record of its bank transfer may be lost"
	}
	if t.Reference == "" && t.State == treasury.Failed.String() {
		return "is not paid: it was open at a recovery, and was not sent (tallyvault treasury payouts --retry)"
	}
	return map[string]string{
		treasury.Recalled.String():  "is not paid: the admins have recalled it, and the money is back in the treasury",
		treasury.Requested.String(): "is not paid yet: the bank transfer is still to be made (tallyvault treasury payouts)",
		treasury.Sent.String():      "is not paid yet: its bank transfer is recorded since " + at + ", with the reference " + reference + ", and has no result",
		treasury.Unknown.String():   "has a bank transfer with the reference " + reference + ", and nobody knows whether it arrived",
		treasury.Failed.String():    "is not paid: the bank transfer with the reference " + reference + " failed on " + at + ". It must be made again",
		treasury.Paid.String():      "was paid on " + at + " by bank transfer, with the reference " + reference,
	}[t.State]
}

// transferWaits are the entries of a list for the states of a bank transfer.
var transferWaits = map[string]string{
	treasury.Requested.String(): "bank transfer", treasury.Sent.String(): "the bank's answer", treasury.Unknown.String(): "the bank's answer",
	treasury.Failed.String(): "another bank transfer", treasury.Paid.String(): "-", treasury.Recalled.String(): "-",
}

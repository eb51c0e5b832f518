package api

import (
	"fmt"
	"net/url"
	"strings"
)

// Route is the path of a read whose answer is a T, or []byte if the answer is no JSON document of
// this package. The server registers its handlers with these constants and clients request them,
// so the compiler checks that both use the same path and type.
type Route[T any] string

// Of returns the route with escaped values in the place of its parameters, such as {market}. It
// panics if the number of values differs from the number of parameters.
func (r Route[T]) Of(values ...any) Route[T] {
	return Route[T](fillPath(string(r), values))
}

func fillPath(pattern string, values []any) string {
	if strings.Count(pattern, "{") != len(values) {
		panic(fmt.Sprintf("api: %d values for the route %s", len(values), pattern))
	}
	var path strings.Builder
	for _, value := range values {
		before, parameter, _ := strings.Cut(pattern, "{")
		_, pattern, _ = strings.Cut(parameter, "}")
		path.WriteString(before + url.PathEscape(fmt.Sprint(value)))
	}
	return path.String() + pattern
}

// The reads, grouped as in the OpenAPI document, which describes their parameters.
const (
	GetOutcome Route[Outcome]         = "/v1/commands/{id}"
	GetPending Route[PendingCommands] = "/v1/pending"

	GetDelivered       Route[Delivered]        = "/v1/energy/delivered"
	GetEnergySummary   Route[EnergySummary]    = "/v1/energy/summary"
	GetGovernor        Route[Governor]         = "/v1/governor"
	GetMarkets         Route[Markets]          = "/v1/markets"
	GetMarketDays      Route[MarketDays]       = "/v1/markets/{market}/days"
	GetMarketHistory   Route[MarketHistory]    = "/v1/markets/{market}/history"
	GetMarketPrices    Route[Prices]           = "/v1/markets/{market}/prices"
	GetMeters          Route[Meters]           = "/v1/meters"
	GetOracleRecord    Route[OracleRecord]     = "/v1/oracles/{oracle}/record"
	GetProviderService Route[ProviderServices] = "/v1/provider-service"
	GetProviders       Route[Providers]        = "/v1/providers"
	GetReputation      Route[Reputation]       = "/v1/providers/{provider}/reputation"

	GetFeed             Route[[]byte]           = "/v1/feed"
	GetMeterDays        Route[MarketDays]       = "/v1/meters/{meter}/days"
	GetMeterSettlements Route[Settlements]      = "/v1/meters/{meter}/settlements"
	GetMeterReadings    Route[MeterReadings]    = "/v1/meters/{meter}/readings"
	GetReadings         Route[Readings]         = "/v1/readings"
	GetRejectedReadings Route[RejectedReadings] = "/v1/readings/rejected"
	GetReading          Route[OneReading]       = "/v1/readings/{market}/{number}"

	GetAgreements        Route[Agreements]        = "/v1/agreements"
	GetAgreement         Route[OneAgreement]      = "/v1/agreements/{payer}/{provider}"
	GetClaims            Route[ClaimList]         = "/v1/claims"
	GetClaim             Route[OneClaim]          = "/v1/claims/{payer}/{provider}/{month}"
	GetClaimRows         Route[ClaimRows]         = "/v1/claims/{payer}/{provider}/{month}/rows"
	GetClaimEvidence     Route[ClaimEvidence]     = "/v1/claims/{payer}/{provider}/{month}/evidence"
	GetClaimSeal         Route[ClaimSeal]         = "/v1/claims/{payer}/{provider}/{month}/seal"
	GetAccounts          Route[Accounts]          = "/v1/accounts"
	GetDisputes          Route[Disputes]          = "/v1/disputes"
	GetDispute           Route[OneDispute]        = "/v1/disputes/{market}/{number}"
	GetPayers            Route[Payers]            = "/v1/payers"
	GetPayerPosition     Route[PayerPosition]     = "/v1/payers/{payer}/position"
	GetProviderPosition  Route[Position]          = "/v1/providers/{provider}/position"
	GetSettlements       Route[Settlements]       = "/v1/settlements"
	GetSettlement        Route[OneSettlement]     = "/v1/settlements/{market}/{number}"
	GetSettledReadings   Route[Readings]          = "/v1/settlements/{market}/{number}/readings"
	GetSettledEvidence   Route[SettledEvidence]   = "/v1/markets/{market}/evidence"
	GetSettledTogether   Route[SettledTogether]   = "/v1/markets/{market}/settled"
	GetStatement         Route[Statement]         = "/v1/statements/{account}"
	GetStatementMeters   Route[StatementMeters]   = "/v1/statements/{account}/meters"
	GetStatementReadings Route[StatementReadings] = "/v1/statements/{account}/readings"

	GetAsset            Route[Asset]           = "/v1/asset"
	GetTreasuryBalance  Route[TreasuryBalance] = "/v1/treasury/balance"
	GetBankLines        Route[BankLines]       = "/v1/treasury/bank/lines"
	GetBankStatements   Route[BankStatements]  = "/v1/treasury/bank/statements"
	GetTreasuryCourse   Route[TreasuryCourse]  = "/v1/treasury/course"
	GetDeposits         Route[Deposits]        = "/v1/treasury/deposits"
	GetDisbursements    Route[Disbursements]   = "/v1/treasury/disbursements"
	GetDisbursement     Route[OneDisbursement] = "/v1/treasury/disbursements/{id}"
	GetTreasuryExport   Route[TreasuryExport]  = "/v1/treasury/export"
	GetTreasuryHistory  Route[TreasuryHistory] = "/v1/treasury/history"
	GetOpening          Route[Opening]         = "/v1/treasury/opening"
	GetPaymentReceipts  Route[PaymentReceipts] = "/v1/treasury/receipts"
	GetOwedPayouts      Route[Withdrawals]     = "/v1/treasury/owed"
	GetPayees           Route[Payees]          = "/v1/treasury/payees"
	GetPayouts          Route[Payouts]         = "/v1/treasury/payouts"
	GetTreasuryRules    Route[TreasuryRules]   = "/v1/treasury/rules"
	GetTreasurySummary  Route[TreasurySummary] = "/v1/treasury/summary"
	GetTreasuryTimeline Route[Timeline]        = "/v1/treasury/timeline"
	GetWithdrawals      Route[Withdrawals]     = "/v1/treasury/withdrawals"

	GetFinalCheckpoint Route[[]byte]      = "/v1/checkpoint"
	GetGenesis         Route[Envelope]    = "/v1/genesis"
	GetPolicy          Route[PolicyChain] = "/v1/policy"
	GetReceiptList     Route[Receipts]    = "/v1/receipts"
	GetReceipt         Route[OneReceipt]  = "/v1/receipts/{leaf}"
	GetReceiptProof    Route[[]byte]      = "/v1/receipts/{leaf}.tlog-proof"
	GetProofs          Route[Bundle]      = "/v1/proofs"
	GetWitnesses       Route[Witnesses]   = "/v1/witnesses"

	GetEvents Route[[]byte] = "/v1/events"

	GetExplain Route[Explanation] = "/v1/explain/{id}"
	GetNames   Route[Names]       = "/v1/names"

	GetAdminRules Route[AdminRules] = "/v1/admin-rules"
	GetKeys       Route[Keys]       = "/v1/keys"
	GetLanes      Route[Lanes]      = "/v1/lanes"
	GetReader     Route[Reader]     = "/v1/reader"

	GetConditions Route[Conditions] = "/v1/conditions"
	GetDigest     Route[Digest]     = "/v1/digest"
	GetNodeReport Route[NodeReport] = "/v1/node-report"
	GetNodes      Route[Nodes]      = "/v1/nodes"
	GetStatus     Route[Status]     = "/v1/status"

	GetSchemas Route[Schemas] = "/v1/schemas"
	GetSchema  Route[[]byte]  = "/v1/schemas/{name}"
)

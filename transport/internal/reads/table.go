package reads

import (
	"github.com/tallyvault/tallyvault/cluster/governor"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/explain"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

// RegisterQueries registers the reads that packages query and explain answer for the holder of a token.
func RegisterQueries(srv Server) {
	marketReads(srv.Group("markets"))
	readingReads(srv.Group("readings"))
	moneyReads(srv.Group("money"))
	treasuryReads(srv.Group("treasury"))
	evidenceReads(srv.Group("evidence"))
	explainReads(srv.Group("explain"))
	keyReads(srv.Group("keys"))
}

func marketReads(g Group) {
	readWaiting(g, "delivered", api.GetDelivered, query.Delivered,
		rights.KeyHolders.Described("Admins and auditors. Providers and payers read their own figures and meters, and oracles their markets with the meters."),
		"The units that count for a market, provider, payer or some meters, by the day and month of measuring",
		"Settled and restored units count, less refunded and corrected ones; rehearsals do not. Pass exactly one of market, provider, payer and meters.",
		"A settlement is divided by its readings, and only the step between two readings that spans midnight evenly by time, without losing a register unit or a cent.",
		"The money follows the units, at the settlement's mean price. Restored units belong to the readings that excluded them, and a refund takes the highest units of its settlement.",
		"Units that a later reading credits, such as those that waited below a ceiling, belong to that reading. Meters times days can be at most 4,000.")
	Read(g, "energy-summary", api.GetEnergySummary, query.EnergySummary, rights.KeyHolders.Described("Every registered key. The figures of a market are shown to its oracles, admins and auditors."),
		"Open readings, pending credits, disputes and oracles of every market, and the number of providers")
	readWaiting(g, "governor", api.GetGovernor, query.Governor, rights.KeyHolders.Described("The oracles of each market, admins and auditors."),
		"Whether the figures of each market, and of all together, are steady, with reasons",
		governor.Preset().String()+" Where readings come in claims, it compares the two newest months. The governor only advises: admins set the stage of a market.")
	Read(g, "markets", api.GetMarkets, query.Markets, rights.AnyKey, "The markets and their parameters")
	readWaiting(g, "market-days", api.GetMarketDays, query.MarketDays, rights.KeyHolders.Described("The oracles of the market, admins and auditors."),
		"What was delivered in a market on each day, and its price",
		"These are the days of settlement in UTC, without disputes; /v1/energy/delivered has the days of measuring. Days with no settlement (real or rehearsed) and no rejected reading are omitted.")
	Read(g, "market-history", api.GetMarketHistory, query.MarketHistory, rights.AnyKey,
		"The changes of a market's parameters: who decided them, when, and with which receipt")
	Read(g, "market-prices", api.GetMarketPrices, query.Prices, rights.AnyKey,
		"The steps of a market's price series, and the votes of the oracles on the next ones",
		"A series keeps 16,384 steps; its oldest step has the lowest price of those that it has forgotten. The notices prices have all of them.")
	readWaiting(g, "meters", api.GetMeters, query.Meters, rights.OfMeters, "The meters, by name, with the register up to which each is settled")
	Read(g, "oracle-record", api.GetOracleRecord, query.OracleRecord, rights.AnyKey, "How often an oracle voted in time, late, against the decision or not at all")
	readWaiting(g, "provider-service", api.GetProviderService, query.ProviderService, rights.OfMoney,
		"How much of the expected readings each provider delivered in the last day, and how late",
		"The time ends with the last whole epoch. A meter counts from its first reading on, or from the exchange of its device, until it has not reported for a month and 1,000 readings. "+
			"A reading is expected once it is a whole interval late. A time counts once, however many readings cover it.")
	Read(g, "providers", api.GetProviders, query.Providers, rights.OfMoney, "The providers, by name")
	Read(g, "reputation", api.GetReputation, query.Reputation, rights.KeyHolders.Described("The provider itself, the payers of its meters, the oracles of its markets, admins and auditors."),
		"The reputation of a provider, with the counters behind it",
		"The figures inform people; no rule depends on them. They are part of the replicated state, so an audit computes them again.")
}

func readingReads(g Group) {
	readWaiting(g, "meter-days", api.GetMeterDays, query.MeterDays, rights.OfMeters,
		"What a meter delivered on each day, and its price",
		"These are the days of settlement in UTC, without disputes; /v1/energy/delivered has the days of measuring. Days with no settlement (real or rehearsed) and no rejected reading are omitted.")
	readWaiting(g, "meter-readings", api.GetMeterReadings, query.MeterReadings, rights.OfMeters,
		"The closed readings of a meter, the newest first, with what each earned or why it earned nothing",
		"A page contains whole settlements, so it can be longer than the limit. /v1/readings has the open ones.")
	Read(g, "rejected-readings", api.GetRejectedReadings, query.RejectedReadings, rights.OfMeters,
		"Readings that were rejected or got no quorum, by meter, the newest first",
		"For each meter, the list has the newest ones. A page contains whole meters, so it can be longer than the limit.")
	Read(g, "reading", api.GetReading, query.Reading, rights.OfMeters, "One reading, open or closed")
}

func moneyReads(g Group) {
	Read(g, "accounts", api.GetAccounts, query.Accounts, rights.OfMoney, "The ledger's accounts, by name")
	Read(g, "agreements", api.GetAgreements, query.Agreements, rights.OfAgreements, "Agreements with their used, remaining and waiting amounts, by payer and provider")
	Read(g, "agreement", api.GetAgreement, query.Agreement, rights.OfAgreements, "One agreement",
		"/v1/receipts?about=agreement PAYER/PROVIDER lists its amendments and cuts.")
	readWaiting(g, "claims", api.GetClaims, query.Claims, rights.OfAgreements, "Results by month of delivery: the claims under all agreements, the newest month first",
		"The request examines all open readings and draws on the address's budget accordingly.")
	readWaiting(g, "claim", api.GetClaim, query.Claim, rights.OfAgreements, "One claim: what was claimed, struck out, held and paid, and who must act")
	readWaiting(g, "claim-rows", api.GetClaimRows, query.ClaimRows, rights.OfAgreements, "The meters of a claim, by name")
	readWaiting(g, "claim-evidence", api.GetClaimEvidence, query.ClaimEvidence, rights.OfAgreements, "The receipts of a claim with their proof, and its signed readings",
		"Only the provider, admins and auditors get the receipts of its bank transfers.")
	readWaiting(g, "claim-seal", api.GetClaimSeal, query.ClaimSeal, rights.OfAgreements, "This node's signature on the list of a claim's receipts at a checkpoint",
		"A proof is complete with the seals of as many nodes as must cosign, so read it from every node.",
		"If the claim has a bank transfer, only the provider, admins and auditors get it.")
	Read(g, "disputes", api.GetDisputes, query.Disputes, rights.OfMeters,
		"The open disputes of a market, by number, or those that have ended, the newest first",
		"Every page of ended disputes reads their receipts and draws on the address's budget accordingly.")
	Read(g, "dispute", api.GetDispute, query.Dispute, rights.OfMeters, "One dispute with its receipts, also after its end")
	Read(g, "payers", api.GetPayers, query.Payers, rights.OfMoney,
		"Payers with their money, and how long it lasts",
		"The request examines all unreleased settlements and draws on the address's budget accordingly.")
	Read(g, "payer-position", api.GetPayerPosition, query.PayerPosition, rights.OfMoney,
		"Where the money of a payer is now: available, not settled yet, owed and disputed, and how long it lasts",
		"The request examines all unreleased settlements and draws on the address's budget accordingly.")
	Read(g, "provider-position", api.GetProviderPosition, query.ProviderPosition, rights.OfMoney,
		"Where the money of a provider is now: held (and until when), available, receivable and not settled yet",
		"The totals cover all markets and are the same on every page; only the lines are paged. "+
			"Every page examines all unreleased settlements and draws on the address's budget accordingly, so request large pages.")
	Read(g, "settlements", api.GetSettlements, query.Settlements, rights.OfMeters, "The unreleased settlements of a market, by number")
	readWaiting(g, "meter-settlements", api.GetMeterSettlements, query.MeterSettlements, rights.OfMeters,
		"The settlements of a meter, also released ones, the newest first",
		"A released one has its original amounts, without refunds. A page with fewer settlements than the limit can have a next page.")
	Read(g, "settlement", api.GetSettlement, query.Settlement, rights.OfMeters, "One settlement with its receipts, also after its release")
	Read(g, "settled-readings", api.GetSettledReadings, query.SettledReadings, rights.OfMeters,
		"The readings of a settlement in order of measuring, with the commands that submitted them",
		"A command that also has readings of other payers is omitted for callers who may not read it. The reading then includes its text, from which its ID can be computed.")
	Read(g, "settled-together", api.GetSettledTogether, query.SettledTogether, rights.OfMeters,
		"Several settlements with their readings, and the commands that submitted them",
		"The list ends before the first settlement that does not fit the response, or that the caller may not read. Request that one separately.")
	readWaiting(g, "settled-evidence", api.GetSettledEvidence, query.SettledEvidence, rights.OfMeters, "The receipts of several settlements with their proof",
		"It has their releases, disputes and corrections, also a correction that contradicts its settlement. It omits the settlements that the caller may not read.")
	readWaiting(g, "statement", api.GetStatement, query.Statement, rights.OfMoney,
		"How the money of a provider or payer changed in a period",
		"Days are in UTC. The response is complete up to the log entry in index. A node that has just been replaced first reads the journal for it, and returns 503 with its progress until then. "+
			"For a provider, held and available money are one balance, so a release is no movement.")
	readWaiting(g, "statement-meters", api.GetStatementMeters, query.StatementMeters, rights.OfMoney, "What each meter brought to its provider or cost its payer in a month")
	readWaiting(g, "statement-readings", api.GetStatementReadings, query.StatementReadings, rights.OfMoney,
		"The readings of a provider that closed in a period, with the reason if one credits nothing",
		"A page contains whole settlements, so it can be longer than the limit.")
}

func treasuryReads(g Group) {
	Read(g, "treasury-balance", api.GetTreasuryBalance, query.TreasuryBalance, rights.OfVotes, "The treasury's balance")
	Read(g, "treasury-course", api.GetTreasuryCourse, query.TreasuryCourse, rights.OfVotes,
		"Where the treasury's money was over time: free, reserved, held or leaving",
		"It begins with the first movement, or with the oldest that the state still knows. Withdrawals that their owner cancelled are omitted.")
	Read(g, "bank-lines", api.GetBankLines, query.BankLines, rights.Restricted,
		"The recorded lines of the committee's bank accounts, by day",
		"The list has all undecided lines, and the 262,144 others with the latest days. It is empty before protocol version 4.")
	Read(g, "bank-statements", api.GetBankStatements, query.BankStatements, rights.Restricted, "The recorded statements of the bank with their balances, the oldest record first")
	Read(g, "deposits", api.GetDeposits, query.Deposits, rights.Restricted,
		"Deposits, by reference",
		"Each reference counts once. So this shows whether money that came in at the bank is recorded: for an unknown reference, the list is empty.")
	Read(g, "disbursements", api.GetDisbursements, query.Disbursements, rights.OfVotes,
		"Disbursements, newest proposal first",
		"Of the finished ones, the list has those that ended last: 16,384 finalized ones and 4,096 others. It omits their text, unless the parameter text is set.")
	Read(g, "disbursement", api.GetDisbursement, query.Disbursement, rights.OfVotes, "One disbursement: its status, what it is waiting for, and who can act")
	Read(g, "treasury-history", api.GetTreasuryHistory, query.TreasuryHistory, rights.OfVotes, "Money moved in each epoch, newest first")
	readWaiting(g, "opening", api.GetOpening, query.Opening, rights.Restricted,
		"What settlements, releases, disputes and fines moved before a day, by account",
		"Days are in UTC. With the receipts of /v1/treasury/receipts, these sums give the balances with which books begin.")
	readWaiting(g, "payment-receipts", api.GetPaymentReceipts, query.PaymentReceipts, rights.Restricted, "The receipts of deposits, disbursements and withdrawals, the oldest first")
	Read(g, "owed-payouts", api.GetOwedPayouts, query.OwedPayouts, rights.OfMoney,
		"Lost payouts, debits and corrections for which an account lacked the money, by id",
		"Each is debited as soon as its account has the money. A payer also reads the corrections that are owed to it.")
	Read(g, "payees", api.GetPayees, query.Payees, rights.Restricted, "Recipients outside the cluster with their payment addresses, by name")
	Read(g, "payouts", api.GetPayouts, query.Payouts, rights.Restricted,
		"Payments outside the cluster, by reference",
		"Also those that failed. A withdrawal that was paid again has several of them.")
	Read(g, "treasury-rules", api.GetTreasuryRules, query.TreasuryRules, rights.OfVotes, "The current rules, budgets and houses (groups of voters) of the treasury")
	Read(g, "treasury-summary", api.GetTreasurySummary, query.TreasurySummary, rights.OfVotes, "Number of disbursements by status, balance, and health of the executor")
	Read(g, "treasury-timeline", api.GetTreasuryTimeline, query.TreasuryTimeline, rights.OfVotes, "The history of a disbursement as a list of receipts")
	Read(g, "withdrawals", api.GetWithdrawals, query.Withdrawals, rights.OfMoney,
		"Withdrawals, by id",
		"The list omits withdrawals that their owner cancelled before they were sent; those are in the receipts only.")
}

func evidenceReads(g Group) {
	readWaiting(g, "receipt-list", api.GetReceiptList, query.ReceiptList, rights.OfReceipts,
		"Receipts, the newest first, each in one sentence",
		"A page with fewer receipts than the limit, or with none, can have a next page.")
}

func explainReads(g Group) {
	Read(g, "names", api.GetNames, explain.Names, rights.OfMeters,
		"Markets, providers, payers and meters whose id or name contains a text",
		"Letters can be small or capital.")
}

func keyReads(g Group) {
	Read(g, "admin-rules", api.GetAdminRules, query.AdminRules, rights.AnyKey, "The threshold and the delay of the admins, and the commands that wait for it")
	Read(g, "keys", api.GetKeys, query.Keys, rights.OfMoney, "The registered keys by id, including ended ones")
	Read(g, "lanes", api.GetLanes, query.Lanes, rights.OfMoney, "The lanes that a key has used, each with its last nonce")
}

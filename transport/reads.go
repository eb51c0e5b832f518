package transport

import (
	"strings"

	"github.com/tallyvault/tallyvault/cluster/governor"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/explain"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

// readRoutes registers the reads that answer with JSON, by their groups in the documents.
func (srv *Server) readRoutes() {
	srv.commandReads(group{srv: srv, tags: []string{"commands"}})
	srv.marketReads(group{srv: srv, tags: []string{"markets"}})
	srv.readingReads(group{srv: srv, tags: []string{"readings"}})
	srv.moneyReads(group{srv: srv, tags: []string{"money"}})
	srv.treasuryReads(group{srv: srv, tags: []string{"treasury"}})
	srv.evidenceReads(group{srv: srv, tags: []string{"evidence"}})
	srv.explainReads(group{srv: srv, tags: []string{"explain"}})
	srv.keyReads(group{srv: srv, tags: []string{"keys"}})
	srv.clusterReads(group{srv: srv, tags: []string{"cluster"}})
}

func (srv *Server) commandReads(g group) {
	readLocal(g, "outcome", api.GetOutcome, srv.outcome, rights.KeyHolders.Described("The signer of the command, admins and auditors. All others get the answer for an unknown command."),
		"The outcome of a command by its identity")
	register(g, "pending", api.GetPending, srv.pending, rights.Restricted,
		"The commands that wait for signatures on this node",
		"Each node has only what was given to it: read all nodes, and merge the signatures. A command disappears when it has taken effect or has expired.")
}

func (srv *Server) marketReads(g group) {
	read(g, "energy-summary", api.GetEnergySummary, query.EnergySummary, rights.KeyHolders.Described("Every registered key. The figures of a market are shown to its oracles, admins and auditors."),
		"Open readings, pending credits, disputes and oracles of every market, and the number of providers")
	readWaiting(g, "governor", api.GetGovernor, query.Governor, rights.KeyHolders.Described("The oracles of each market, admins and auditors."),
		"Whether the figures of each market, and of all together, are steady, with reasons",
		governor.Preset().String()+" Where readings come in claims, it compares the two newest months. The governor only advises: admins set the stage of a market.")
	read(g, "markets", api.GetMarkets, query.Markets, rights.AnyKey, "The markets and their parameters")
	readWaiting(g, "market-days", api.GetMarketDays, query.MarketDays, rights.KeyHolders.Described("The oracles of the market, admins and auditors."),
		"What was delivered in a market on each day, and its price",
		"Days are in UTC. Days without a settlement, also of a rehearsal, or a rejected reading are left out.")
	read(g, "market-history", api.GetMarketHistory, query.MarketHistory, rights.AnyKey,
		"The changes of a market's parameters: who decided them, when, and with which receipt")
	readWaiting(g, "meters", api.GetMeters, query.Meters, rights.OfMeters, "The meters, by name, with the register up to which each is settled")
	read(g, "oracle-record", api.GetOracleRecord, query.OracleRecord, rights.AnyKey, "How often an oracle voted in time, late, against the decision or not at all")
	readWaiting(g, "provider-service", api.GetProviderService, query.ProviderService, rights.OfMoney,
		"How much of the expected readings each provider delivered in the last day, and how late",
		"The time ends with the last whole epoch. A meter counts from its first reading on, or from the exchange of its device, until it was silent for a month and 1,000 readings. "+
			"A reading is expected once it is a whole interval late. A time counts once, however many readings cover it.")
	read(g, "providers", api.GetProviders, query.Providers, rights.OfMoney, "The providers, by name")
	read(g, "reputation", api.GetReputation, query.Reputation, rights.KeyHolders.Described("The provider itself, the payers of its meters, the oracles of its markets, admins and auditors."),
		"The reputation of a provider, with the counters behind it",
		"The figures inform people; no rule depends on them. They are part of the replicated state, so an audit computes them again.")
}

func (srv *Server) readingReads(g group) {
	readWaiting(g, "meter-days", api.GetMeterDays, query.MeterDays, rights.OfMeters,
		"What a meter delivered on each day, and its price",
		"Days are in UTC. Days without a settlement, also of a rehearsal, or a rejected reading are left out.")
	readWaiting(g, "meter-readings", api.GetMeterReadings, query.MeterReadings, rights.OfMeters,
		"The closed readings of a meter, the newest first, with what each earned or why it earned nothing",
		"A page contains whole settlements, so it can be longer than the limit. /v1/readings has the open ones.")
	register(g, "readings", api.GetReadings, srv.readings, rights.OfMeters,
		"The open readings of a market, by number",
		"A reading is open until it is settled, rejected or otherwise closed. /v1/readings/{market}/{number} also returns closed readings. With wait, the request waits for a reading if there is none. With signed, a page can be shorter than the limit; next continues it.")
	read(g, "rejected-readings", api.GetRejectedReadings, query.RejectedReadings, rights.OfMeters,
		"Readings that were rejected or got no quorum, by meter, the newest first",
		"For each meter, the list has the newest ones. A page contains whole meters, so it can be longer than the limit.")
	read(g, "reading", api.GetReading, query.Reading, rights.OfMeters, "One reading, open or closed")
}

func (srv *Server) moneyReads(g group) {
	read(g, "accounts", api.GetAccounts, query.Accounts, rights.OfMoney, "The ledger's accounts, by name")
	read(g, "agreements", api.GetAgreements, query.Agreements, rights.OfAgreements, "Agreements with their used, remaining and waiting amounts, by payer and provider")
	read(g, "agreement", api.GetAgreement, query.Agreement, rights.OfAgreements, "One agreement",
		"/v1/receipts?about=agreement PAYER/PROVIDER lists its amendments and cuts.")
	readWaiting(g, "claims", api.GetClaims, query.Claims, rights.OfAgreements, "Results by month of delivery: the claims under all agreements, the newest month first",
		"The request examines all open readings and draws on the address's budget accordingly.")
	readWaiting(g, "claim", api.GetClaim, query.Claim, rights.OfAgreements, "One claim: what was claimed, struck out, held and paid, and who must act")
	readWaiting(g, "claim-rows", api.GetClaimRows, query.ClaimRows, rights.OfAgreements, "The meters of a claim, by name")
	readWaiting(g, "claim-evidence", api.GetClaimEvidence, query.ClaimEvidence, rights.OfAgreements, "The receipts of a claim with their proof, and its signed readings",
		"Only the provider, admins and auditors get the receipts of its bank transfers.")
	read(g, "disputes", api.GetDisputes, query.Disputes, rights.OfMeters,
		"The open disputes of a market, by number, or those that have ended, the newest first",
		"Every page of ended disputes reads their receipts and draws on the address's budget accordingly.")
	read(g, "dispute", api.GetDispute, query.Dispute, rights.OfMeters, "One dispute with its receipts, also after its end")
	read(g, "payers", api.GetPayers, query.Payers, rights.OfMoney,
		"Payers with their money, and how long it lasts",
		"The request examines all unreleased settlements and draws on the address's budget accordingly.")
	read(g, "payer-position", api.GetPayerPosition, query.PayerPosition, rights.OfMoney,
		"Where the money of a payer is now: available, not settled yet, owed and disputed, and how long it lasts",
		"The request examines all unreleased settlements and draws on the address's budget accordingly.")
	read(g, "provider-position", api.GetProviderPosition, query.ProviderPosition, rights.OfMoney,
		"Where the money of a provider is now: held (and until when), available, receivable and not settled yet",
		"The totals cover all markets and are the same on every page; only the lines are paged. "+
			"Every page examines all unreleased settlements and draws on the address's budget accordingly, so request large pages.")
	read(g, "settlements", api.GetSettlements, query.Settlements, rights.OfMeters, "The unreleased settlements of a market, by number")
	read(g, "settlement", api.GetSettlement, query.Settlement, rights.OfMeters, "One settlement with its receipts, also after its release")
	read(g, "settled-readings", api.GetSettledReadings, query.SettledReadings, rights.OfMeters,
		"The readings of a settlement in order of measuring, with the commands that submitted them",
		"A command that also has readings of other payers is left out for those who may not read it. The reading then has its text, from which its identity follows.")
	readWaiting(g, "statement", api.GetStatement, query.Statement, rights.OfMoney,
		"How the money of a provider or payer changed in a period",
		"Days are in UTC. The answer is complete up to the log entry in index. A node that has just been replaced first reads the journal for it, and answers 503 with its progress until then. "+
			"For a provider, held and available money are one balance, so a release is no movement.")
	readWaiting(g, "statement-meters", api.GetStatementMeters, query.StatementMeters, rights.OfMoney, "What each meter brought to its provider or cost its payer in a month")
	readWaiting(g, "statement-readings", api.GetStatementReadings, query.StatementReadings, rights.OfMoney,
		"The readings of a provider that closed in a period, with the reason if one credits nothing",
		"A page contains whole settlements, so it can be longer than the limit.")
}

func (srv *Server) treasuryReads(g group) {
	public(g, "asset", api.GetAsset, query.Asset,
		"How people write the money of the cluster",
		"All amounts in the API are whole minor units. This is the name, the symbol and the number of digits behind the point with which people write them.")
	read(g, "treasury-balance", api.GetTreasuryBalance, query.TreasuryBalance, rights.OfVotes, "The treasury's balance")
	read(g, "treasury-course", api.GetTreasuryCourse, query.TreasuryCourse, rights.OfVotes,
		"Where the treasury's money was over time: free, reserved, held or leaving",
		"It begins with the first movement, or with the oldest that the state still knows. Withdrawals that their owner cancelled are left out.")
	read(g, "deposits", api.GetDeposits, query.Deposits, rights.Restricted,
		"Deposits, by reference",
		"Each reference counts once. So this shows whether money that came in at the bank is recorded: for an unknown reference, the list is empty.")
	read(g, "disbursements", api.GetDisbursements, query.Disbursements, rights.OfVotes,
		"Disbursements, newest proposal first",
		"Of the finished ones, the list has those that ended last: 16,384 finalized ones and 4,096 others. It omits their text; the route of a single disbursement has it.")
	read(g, "disbursement", api.GetDisbursement, query.Disbursement, rights.OfVotes, "One disbursement: its status, what it is waiting for, and who can act")
	read(g, "treasury-history", api.GetTreasuryHistory, query.TreasuryHistory, rights.OfVotes, "Money moved in each epoch, newest first")
	readWaiting(g, "opening", api.GetOpening, query.Opening, rights.Restricted,
		"What settlements, releases, disputes and fines moved before a day, by account",
		"Days are in UTC. With the receipts of /v1/treasury/receipts, these sums give the balances with which books begin.")
	readWaiting(g, "payment-receipts", api.GetPaymentReceipts, query.PaymentReceipts, rights.Restricted, "The receipts of deposits, disbursements and withdrawals, the oldest first")
	read(g, "owed-payouts", api.GetOwedPayouts, query.OwedPayouts, rights.OfMoney,
		"Lost payouts and debits for which an account lacked the money, by id",
		"Each is debited as soon as its account has the money.")
	read(g, "payees", api.GetPayees, query.Payees, rights.Restricted, "Recipients outside the cluster with their payment addresses, by name")
	read(g, "payouts", api.GetPayouts, query.Payouts, rights.Restricted,
		"Payments outside the cluster, by reference",
		"Also those that failed. A withdrawal that was paid again has several of them.")
	read(g, "treasury-rules", api.GetTreasuryRules, query.TreasuryRules, rights.OfVotes, "The current rules, budgets and houses (groups of voters) of the treasury")
	read(g, "treasury-summary", api.GetTreasurySummary, query.TreasurySummary, rights.OfVotes, "Number of disbursements by status, balance, and health of the executor")
	read(g, "treasury-timeline", api.GetTreasuryTimeline, query.TreasuryTimeline, rights.OfVotes, "The history of a disbursement as a list of receipts")
	read(g, "withdrawals", api.GetWithdrawals, query.Withdrawals, rights.OfMoney,
		"Withdrawals, by id",
		"The list omits withdrawals that their owner cancelled before they were sent; those are in the receipts only.")
}

func (srv *Server) evidenceReads(g group) {
	read(g, "receipt-list", api.GetReceiptList, query.ReceiptList, rights.OfReceipts,
		"Receipts, the newest first, each in one sentence",
		"A page with fewer receipts than the limit, or with none, can have a next page.")
	public(g, "witnesses", api.GetWitnesses, srv.witnesses, "The witnesses outside the committee, and the logs that this node witnesses")
}

func (srv *Server) explainReads(g group) {
	// The id can have several segments. The router's notation for that is not part of the documented path.
	wide := api.Route[api.Explanation](strings.Replace(string(api.GetExplain), "}", "...}", 1))
	read(g, "explain", wide, srv.explain, rights.OfMeters,
		"The status of an object, what it is waiting for, and who can act",
		"The id is one of: KIND/NAME, such as settlement/energy/3, meter/roof-1, withdrawal/ID, key/ID or receipt/42; MARKET/NUMBER for a reading; "+
			"the name of a meter, principal, node or account; a long id in hex, or its first digits; the reference of a bank transfer; words from the title or memo of a disbursement, such as the number of an invoice; its recipient. "+
			"An id that stands for several objects is refused with a list of them. Slashes may be percent-encoded.")
	read(g, "names", api.GetNames, query.Names, rights.OfMeters,
		"Markets, providers, payers and meters whose id or name contains a text",
		"Letters can be small or capital.")
	paths := srv.api.OpenAPI().Paths
	paths[string(api.GetExplain)] = paths[string(wide)]
	delete(paths, string(wide))
}

func (srv *Server) keyReads(g group) {
	read(g, "admin-rules", api.GetAdminRules, query.AdminRules, rights.AnyKey, "The threshold and the delay of the admins, and the commands that wait for it")
	read(g, "keys", api.GetKeys, query.Keys, rights.OfMoney, "The registered keys by id, including ended ones")
	read(g, "lanes", api.GetLanes, query.Lanes, rights.OfMoney, "The lanes that a key has used, each with its last nonce")
	readLocal(g, "reader", api.GetReader, srv.readerRights, rights.PublicParts.Described("Everybody. The answer is about the caller."),
		"Who reads, and the rights of that key")
}

func (srv *Server) clusterReads(g group) {
	readLocal(g, "conditions", api.GetConditions, srv.readConditions, rights.PublicParts.Described("Without a token, only conditions of nodes and of the committee are shown. "+rights.OfMeters.Readers+" Those who may read the treasury also see who paused payments, and why."),
		"Everything that needs somebody",
		"Each condition names the object, who can act and the next command. One node is enough: it answers also while the committee accepts nothing. It looks every two seconds.")
	register(g, "digest", api.GetDigest, srv.digest, rights.AnyKey,
		"Digest of the answering node's current state",
		"Nodes that have applied the same log entry return the same digest.")
	readLocal(g, "node-report", api.GetNodeReport, srv.nodeReport, rights.Restricted,
		"What the answering node has counted and checked about itself",
		"It covers this node since its start, so read it from every node. It answers also while the committee accepts nothing. "+
			"A violation is a command that a registered key signed without the right to it, or a read that is reserved to other roles. "+
			"These are none: a command that lacks further signatures, an ended key, a suspended provider, an unknown meter, and a wrong signature. "+
			"Clients confirm a refusal at a second node, so one attempt can count on two.")
	public(g, "nodes", api.GetNodes, srv.nodes,
		"The committee, with signed pins of the answering node's TLS key",
		"A node signs pins for its own TLS key only, so request them from every node that you connect to.")
	read(g, "status", api.GetStatus, srv.status, rights.AnyKey, "Status of the answering node")
}

func (srv *Server) explain(s query.State, r rights.Reader, in *explainInput) (api.Explanation, error) {
	return explain.Object(s, srv.config.Node, r, in.ID)
}

// explainInput selects an object.
type explainInput struct {
	query.Input
	ID string `path:"id" maxLength:"160" doc:"the object to explain" example:"settlement/energy/3"`
}

// Package query answers the reads of the API: it turns the state and the journal of a node into
// the types of package api.
//
// The function of a read has the name of its route: [Markets] answers api.GetMarkets. It takes a
// [State], the rights of the caller, and an input whose fields are the parameters of the route. It
// returns only what the caller may read. Package transport registers it, checks the token and
// takes the state.
//
// # Files, in reading order
//
//	state.go                         the state and the parameters of a read, and pages of lists
//	problem.go                       problem documents, with their statuses and wording
//	journal.go, outcome.go           receipts, commands and outcomes from the journal; outcomes of a trial
//	markets.go, markethistory.go     markets, and the changes of their parameters
//	prices.go, pricewords.go         price series, and the words of their notices
//	days.go                          what a market or meter delivered on each day
//	gaps.go                          the readings that got the lowest price of a series
//	governor.go                      whether the figures of markets are steady
//	providers.go                     providers, their service, and how reliable providers and oracles were
//	meters.go                        meters, with what became of the newest reading of each
//	readings.go, signedreading.go    open and single readings, and the commands that submitted them
//	closedreadings.go, rejected.go   the closed readings of a meter or provider
//	revisions.go                     what disputes have restored to a settlement, or refunded
//	settlements.go, disputes.go, accounts.go   money between payers and providers
//	metersettlements.go   the settlements of a meter, also released ones
//	claims.go claimrows.go           results by month of delivery with their money, and their rows
//	claimevidence.go                 the receipts for the proof of a claim, and their seal
//	agreements.go                    agreements, and the units that they cut
//	position.go, payers.go           where the money of a provider or payer is now
//	statement.go                     how that money changed in a period
//	treasury.go, treasurycourse.go, treasuryexport.go, pause.go   the treasury's balance, history, rules, export and pauses
//	disbursements.go, disbursementtext.go   disbursements and their texts
//	invoices.go                             payments of the same invoice
//	transfers.go                     deposits, withdrawals, payouts and payees
//	banklines.go                     the recorded lines and statements of the bank
//	returns.go                       transfers that came back after they were paid
//	receipts.go, receiptwords.go     receipts, the newest first, each in one sentence
//	keys.go                          keys, lanes and the admins' rules
package query

// Package fund plans the commands of a claim, which is one company's month in a fund.
//
// A plan is a pure function of a [Sheet], or of a company's [claimfile.File], and of [Answers], which hold the responses of the API and the time.
// It returns payloads without headers, notes and problems. The caller reads, shows, signs and sends.
// A plan leaves out what the cluster has already, so a verb can be run again after an interruption.
//
//	plan       signer           payload           sheet
//	[Submit]   the company      submit_readings   its own
//	[Sign]     the verifier     attest            from [SheetOf], with Eligible and Reason
//	[Approve]  a second oracle  attest            none
//	[Contest]  the company      dispute           from [SheetOf], with Contest
//	[Decide]   the admins       resolve           from [SheetOf], with Upheld
//	[Correct]  the admins       correct           from [SheetOf], with Eligible
//	[Pay]      the admins       rows of a payout  none
//
// The rules judge a reading only when it closes, after the verdict. Submit therefore checks each reading
// before, with [oracle.MostUnits], and against the same base and open readings as the rules.
//
// Each reading states its units: those of the sheet, less the settled ones of that month, on top of the meter's start.
// So the same sheet supersedes a returned row, and months can arrive in any order until a later one is decided.
//
// The packages below it have the rest of the application: companies' files, customers, samples, proofs and reports.
// They may import office, review and base. Of the commands, only cli/claim and cli/verify import them directly.
//
// # Files, in reading order
//
//	plan.go, answers.go    the results and the inputs of all plans, and the rows of a claim
//	review.go              the headlines, totals and prices that a signer reads
//	fits.go                a row against its open readings, and the past of its meter
//	sheet.go               writing and reading sheets; cells.go has their quantities, shares and ticks
//	submission.go          Submit
//	deliveries.go          the deliveries of a company's file; houses.go lists the unknown ones
//	template.go            the empty sheet with a company's meters
//	entry.go, times.go     the state of one meter in the month, and the times of its readings
//	registers.go           the units of a sheet with counters
//	ranges.go              the check that ranges of a register count no units twice
//	readings.go            the readings of one meter, and their checks
//	summary.go             the notes of Submit, and the months that a verdict closes
//	verdict.go, votes.go   Sign and Approve
//	earlierterms.go        a row that would get the terms of a returned month
//	spread.go              the division of units over the prices of a month
//	visitsheet.go          the columns of a sheet with samples
//	visits.go, deduct.go   the verdicts that follow from visits, for drawn rows and for the others
//	afterdraw.go           the warnings of rows that changed after a draw
//	outcome.go             comparing the settlements with the verdicts
//	disputes.go, decide.go Contest and Decide
//	correct.go             Correct; correctunits.go finds a row's units in its settlements
//	pay.go                 Pay
//
// The tests drive all plans against an [fsm.Machine], and take their answers from the node's own reads.
package fund

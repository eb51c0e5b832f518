// Package twin has only tests. They play seeded histories of a fund, and compare each step with a simple model.
//
// The model knows the company's sheets, the verdicts, the decisions and a bank. It knows no register, base or excluded
// total. The other side is real: the plans of package fund, the reviews of package review, an fsm.Machine, the index
// with its fold, the reads of the API, and the auditor's books.
//
// A history has 14 months, two payers and one company. People prepare a command at one step, and send or approve it at
// a later one. They are careless: they ignore every caution, and stop only when a plan or a review refuses.
// After each step, the tests check these invariants:
//
//  1. A row counts the units that its company stated, less those struck, or it is returned. A house counts once.
//  2. No decision changes another month's verdict. No units vanish without a line that says so.
//  3. No payment takes money that is owed or that a waiting command takes, or goes to an account that is being replaced.
//  4. Of two payments that are prepared from one state of a claim, only one passes.
//  5. The parts of a claim add up to what is owed, and none is negative. Payable and other money add up to the balance.
//  6. The auditor's books agree with the state.
//
// In the end everybody finishes her work, and all that is owed must be paid. The model does not know in which month units above a
// ceiling are paid. So for a meter that had such units or a false reading, it compares no price, and no correction with its sheet.
//
// # Files, in reading order
//
//	history_test.go      the tests, and the mix of events
//	cluster_test.go      the node, its clock, and the ways on which commands reach it
//	answers_test.go      the responses of the API, and the sheets that people fill in
//	model_test.go        the model, and what it learns from receipts
//	invariants_test.go   the comparison
//	proofs_test.go       the same figures from a proof
//	seals_test.go        no altered proof is complete
//	company_test.go, oracles_test.go, disputes_test.go, corrections_test.go,
//	bank_test.go, admins_test.go   the people
//	omissions_test.go    the proof that the twin needs each check
package twin

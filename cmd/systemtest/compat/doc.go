// Package compat tests that this checkout keeps what each release offered and stored.
// The files of the releases are in deploy/compat and deploy/journals. The guards are these tests:
//
//   - TestOffers compares the surface and the Go API with each release. The only exceptions are
//     those in docs/releases/migrate.md. (offers_test.go)
//   - TestStoredData opens each world with today's program, compares its facts, and goes on using
//     it. (stored_test.go, fund_test.go)
//   - TestDataOfE62c18a4 checks the release whose nodes need a migration. (e62c18a4_test.go)
//   - TestJournals applies each journal again, and compares root and digest. (journals_test.go)
//   - TestReleasedClients runs the gateways and verifiers of each release against today's cluster.
//     (clients_test.go)
//   - TestReleasedScripts runs the command scripts of each release with today's program, and compares exit
//     statuses and JSON members. (scripts_test.go, oldscripts_test.go, rewrite_test.go, testdata/recorder.go, members_test.go)
//   - TestUpgradeUnderLoad upgrades a living committee of the last release with rules 1, and uses all
//     commands of rules 2 while that release's gateways send. (upgrade_test.go, load_test.go)
//   - TestUpgradeOfAFund upgrades a fund of the last release with rules 2, activates rules 3 and corrects an old
//     claim. That release's gateways, proofs, verifier and books go on. (claims_test.go)
//   - TestUpgradeKeepsRecordedStatements gives today's program the rows of a bank that this release recorded
//     under derived references. (statements_test.go)
//   - TestUpgradeDuringAPayRun upgrades a committee of the last release with rules 3 under load, activates rules 4 and
//     finishes the pay runs that this release has begun. Its CLI then pays a further withdrawal. (payrun_test.go)
//   - TestUpgradeToAWeekOfPrices upgrades a committee of the last release with rules 3, and pays a week of a price series
//     through a rolling restart and a recovery. That release's agents, gateways and verifier go on. TestWeekOfPrices is
//     the same week with today's programs. (prices_test.go, pricesite_test.go, priceplan_test.go)
//
// "make compat" runs them all. The name of each test that needs the history of git begins with TestReleased or
// TestUpgrade; the others run for each commit. "make compat-add RELEASE=COMMIT" adds a release. (add_test.go,
// files_test.go, and the directory scripts)
//
// A genesis names its addresses for good, so the stored nodes listen on fixed ports of 127.0.0.1:
// 24701 to 24713, and 25101 to 25219. All keys in the stored data are for these tests only.
package compat

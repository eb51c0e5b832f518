// Package archtest tests the architecture, so that reviewers need not remember every
// decision.
//
//   - Imports point down only: from cmd to transport, cluster, fsm, and then oracle
//     and treasury. The folders of cmd/internal have an order too. The flag
//     library stays in its packages. (layers_test.go)
//   - A node and a signer import no office tools, not even indirectly. (bans_test.go)
//   - The exported names of importable packages are in a list, so that a review shows
//     each new one and none disappears. (exported_test.go)
//   - Pure code, which is everything below cluster, must reach the same state on
//     every replica. So it uses no clock, random numbers, floats, map order,
//     goroutines, locks, files, sockets or logs. (pure_test.go)
//   - The repository stays tidy: a fixed list of top-level entries, small files, no
//     paths of one machine, no notes of unfinished work, no init functions.
//     (files_test.go)
//   - A condition that mixes && with || has brackets, except in older files. (brackets_test.go)
//   - Text from others in commands that people copy is quoted for a shell.
//     (commands_test.go)
//   - The tables of faults in docs/dev/faults.md name tests that exist. (record_test.go)
//   - docs/limits.md states every limit, and docs/planning.md the profiles, as the code has them.
//     (limits_test.go, profiles_test.go)
//   - The source, the libraries, the changelog and the table of releases agree on the
//     numbers of releases, and texts for people name no commit. (releases_test.go)
//   - Every refusal of the rules runs in a test. (refusals_test.go, in the step "refusals")
//   - Every step and every test is in a run. (runs_test.go, gate_test.go)
//   - The scripts of the runs explain failures. (gatescripts_test.go)
//
// Every message gives the reason of its rule. broken_test.go checks that every rule finds
// code that breaks it. If you have a reason to change a rule, change it here.
package archtest

// Package rig runs the real program for tests. The scripts, the fault tests, the migration, the guards of
// releases and the tests in a browser all use it. Only tests import it.
//
//   - [Main] gives the tests of a package the program, and separates them from the developer's settings and from the
//     free space of her disk. (program.go)
//   - [Start] runs a process in the background. It dies with the test, and a failed test shows the end of its log.
//     (process.go)
//   - [StartInTerminal] does so in a terminal of 80 columns, where the program prints what a person sees. (terminal.go)
//   - [Await] is the one way to wait for a state. (await.go)
//   - A [Shell] types commands in a directory, and creates and starts nodes on free addresses. (shell.go)
//
// Seeds come from internal/testrun, as in all other tests. A test that needs the keys of a committee in its
// own memory founds it with cmd/internal/lab/trial, and starts the nodes here. For a running committee, write a
// script, or call newFund as TestClaimInARehearsal does; both are in cmd/systemtest/scripts.
//
// The rig, and each file that uses it, has the build tag "system".
//
//	func TestMain(m *testing.M) { rig.Main(m) }
//
//	func TestNodeNeedsGenesis(t *testing.T) {
//		s := rig.Shell{TB: t, Dir: t.TempDir()}
//		s.InitNode("node-a", "a", "")
//		s.Expect(1, "serve --dir a", "genesis")
//	}
package rig

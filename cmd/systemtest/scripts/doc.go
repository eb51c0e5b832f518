// Package scripts runs the real program as people do. It holds tests only: the scripts in testdata start
// nodes or need other programs, and TestTutorialRuns types docs/tutorial.md into a shell.
//
//	go test -tags system ./cmd/systemtest/scripts -run Scripts/backup
package scripts

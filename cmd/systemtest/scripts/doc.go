// Package scripts runs the real program as people do. It holds tests only: the scripts in testdata start
// nodes or need other programs, and a reader (reader_test.go) types pages such as docs/quickstart.md into a shell
// and compares their output.
//
//	go test -tags system ./cmd/systemtest/scripts -run Scripts/backup
package scripts

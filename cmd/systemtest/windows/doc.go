// Package windows tests the parts of the program that call Windows: access lists, replaced files, locks, named pipes,
// cmd.exe and Winsock. The package holds tests only. "make full STEPS=windows" runs them under Wine. On Windows:
//
//	go test -tags system ./cmd/systemtest/windows
package windows

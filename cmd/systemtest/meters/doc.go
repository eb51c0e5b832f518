// Package meters tests the way from a device to its payment with real processes: the gateway behind Debian's mosquitto,
// and the check of settlements against a grid operator's file. It holds tests and benchmarks only.
//
//	go test -tags system ./cmd/systemtest/meters
//	go test -tags system ./cmd/systemtest/meters -run xxx -bench Gateway -benchtime 1x
package meters

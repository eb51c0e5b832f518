// Package payments tests that an invoice is paid once, and that the books close with the bank. In seeded histories,
// three admins with computers of their own run the real program against an independent bank. It holds tests only.
//
//	go test -tags system ./cmd/systemtest/payments
//	go test -tags system ./cmd/systemtest/payments -run 'Histories/^0$' -v   # prints each step
//
// # Files, in reading order
//
//	model_test.go      the histories, their assumptions, and what must hold at their end
//	episodes_test.go   what happens in a history
//	paying_test.go     how the admins pay
//	recording_test.go  how they record statements, and decide lines
//	office_test.go     their committee and their computers
//	bank_test.go       the bank's account
//	downloads_test.go  its statements
package payments

// Package transfer has the time limits of work that moves bytes over a network. A fixed limit fails on a slow link
// although bytes arrive, and no limit lets a hostile peer hold a transfer for ever.
//
// # The rule
//
// A [Pace] has a patience and a least rate. A transfer begins with its patience as the time that it has left. Each byte
// adds the time that it would take at the least rate, but the time left never exceeds the patience. So a transfer fails when
// nothing moves for the patience, or when it stays below the least rate. A transfer of n bytes lasts no longer than the
// patience and n divided by the rate.
//
// # Forms
//
//	Allowance     the rule as a deadline, for callers with their own timer
//	Pace.Watch    the context of one transfer
//	Conn          a connection whose deadlines follow the rule, for libraries that set fixed ones
//	WithTimeout   the context of a job with many transfers and pauses, such as a command
//	WithSilence   the context of a few requests to a peer that may be absent
//
// A job's time does not pass while one of its transfers moves. Transfers earn it no more time than they took, so a job that
// waits for something and polls still ends.
//
// # Writes
//
// A write returns when the kernel has the bytes, which may be minutes before the peer has them. [LimitUnsent] keeps that
// queue short, so that writes show the progress of the link.
//
// # Files
//
//	pace.go       the rule
//	limit.go      the contexts' common part, and the limit of a job
//	watch.go      one transfer
//	inorder.go    many fetches side by side
//	portion.go    the size of the pieces of a long transfer
//	conn.go       connections
//	unsent_*.go   the kernel's queue
package transfer

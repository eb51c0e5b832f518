// Package doctor checks the machine of a node: its directory, keys, disk, ports, clock and
// certificates, and the connections between this node and the others. It works whether or
// not the node is running. It changes nothing.
//
// The doctor has no checks of its own for settings, keys, genesis and data. It reports the
// result of serve's opening, which its caller runs as a dry run ([Opening]). Of a running
// node it also reports the readiness and the conditions.
//
// The report is a list of findings. Each has a state, an observation and, if there is a
// problem, the next step:
//
//	ok    as it should be
//	warn  works now, but needs attention
//	fail  the node cannot work properly
//
// A check that is not possible is reported as well, as a warning if the operator can make
// it possible.
package doctor

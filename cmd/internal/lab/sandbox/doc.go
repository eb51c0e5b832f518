// Package sandbox runs the committee of "tallyvault dev": three node processes on loopback, with keys, money
// and meters for a person to try. It is set up by the commands that people would type, so it has no rules of its
// own. The demo of a fund founds its committee with the same functions.
//
//	run        the steps from an empty or used directory to a running sandbox
//	directory  the record and the lock that make a directory a sandbox
//	ports      the addresses, and the check that they are free
//	shell      runs commands of this program in the directory
//	committee  founds a committee, and starts its nodes
//	kind       the parts that all sandboxes share; energy and fund are the two kinds
//	servers    starts and stops the processes
//	watch      reports ended processes and the leader
//	revive     starts ended processes again, at the request of another terminal
//	terminal   the file that connects a second terminal
//	screen     the text that the person sees
package sandbox

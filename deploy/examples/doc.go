// Package examples runs the tests of the example programs in Python and Node.js. Each program must
// pass the test vectors beside it and read from a node that joined the committee after genesis. A
// test is skipped, with a message, if its language is not installed. Package cmd/systemtest/faults
// runs the programs against whole committees with faults.
package examples

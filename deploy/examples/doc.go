// Package examples holds the example files that the CLI prints.
//
// Its tests run those of the client libraries for Python and Node.js. Each library must
// pass the test vectors beside it and read from a node that joined the committee after genesis. A
// test is skipped, with a message, if its language is not installed. Package cmd/systemtest/faults
// runs the libraries against whole committees with faults, and the short example beside each.
package examples

import "embed"

// Files are the example policies with their schema, the proposals and the rules of a treasury.
//
//go:embed *.json
var Files embed.FS

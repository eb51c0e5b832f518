// Package lab groups the sandbox, the demo, the benchmark and the fixtures of tests. It may import office and base.
// Neither a node nor the signing of commands imports it.
package lab

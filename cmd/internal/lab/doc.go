// Package lab groups the sandbox, the demo, the benchmark and the fixtures of tests. They start committees of their
// own, so no production node imports them. They may import office and base.
package lab

// Package merkle is empty. It only lets "go mod tidy" resolve an import in the tests of torchwood.
package merkle

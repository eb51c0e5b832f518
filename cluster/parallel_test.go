//go:build !race

package cluster

const maxCommittees = 20

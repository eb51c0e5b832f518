//go:build !nextrules

package fsm

// The released program knows no rules beyond those of rulesTable.
var (
	nextRules    []RulesVersion
	nextCommands []commandRow
)

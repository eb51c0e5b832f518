package api

// NodeReport has the figures that a node has counted and checked about itself since it started. No other node has
// them, so the node can lie about them.
type NodeReport struct {
	Facts
	Node          string      `json:"node" doc:"the responding node"`
	Version       string      `json:"version"`
	Program       string      `json:"program" doc:"SHA-256 of the running binary, hex; empty if the node cannot read it"`
	At            int64       `json:"at" doc:"unix ms by the clock of its machine"`
	StartedAt     int64       `json:"started_at" doc:"start of this process, unix ms by the same clock; all counts but the violations begin here"`
	Violations    Violations  `json:"violations" doc:"commands and reads by registered keys without the right to them, refused in the last 24 hours"`
	LedgerAudits  AuditCount  `json:"ledger_audits" doc:"audits of the whole ledger by this node"`
	ReceiptChecks CheckCount  `json:"receipt_checks" doc:"proofs of receipts that this node made from its journal"`
	Metrics       MetricCheck `json:"metrics" doc:"whether the page /metrics of this node is complete"`
}

// Violations counts commands and reads by registered keys without the right to them.
type Violations struct {
	Count  Uint64      `json:"count"`
	Since  int64       `json:"since" doc:"begin of the counted time, unix ms: 24 hours ago or up to one more, since the counts are by hour; or the time at which the node began to count, if that is later"`
	Newest []Violation `json:"newest" doc:"of each principal the newest one, first those with commands, and then the newest first; at most 100"`
}

// Violation is a command or read that was refused because its key has no right to it.
type Violation struct {
	At        int64  `json:"at" doc:"unix ms"`
	Principal string `json:"principal" doc:"owner of the key"`
	Key       string `json:"key" doc:"key id"`
	Command   string `json:"command" doc:"name of the command, or operation of the read" example:"open_vote"`
	Code      string `json:"code" doc:"why it was refused"`
	Count     Uint64 `json:"count" doc:"all violations by this principal in the counted time"`
	Commands  Uint64 `json:"commands,omitempty" doc:"those among them that are no reads"`
	Ended     bool   `json:"ended,omitempty" doc:"the key of the newest of these commands has since expired or been revoked"`
}

// AuditCount counts the results of audits.
type AuditCount struct {
	Balanced Uint64 `json:"balanced" doc:"audits in which debits and credits were equal"`
	Failed   Uint64 `json:"failed" doc:"audits in which they differed"`
	NewestAt int64  `json:"newest_at,omitempty" doc:"time of the newest audit, unix ms; absent if there was none"`
}

// CheckCount counts the results of checks.
type CheckCount struct {
	Proved Uint64 `json:"proved" doc:"receipts that the node could prove"`
	Failed Uint64 `json:"failed" doc:"receipts that it could not prove"`
}

// MetricCheck compares the metrics that a node should have with those that it has.
type MetricCheck struct {
	Declared int      `json:"declared" doc:"number of names that /metrics must have, without those of libraries"`
	Missing  []string `json:"missing" doc:"names that it does not have"`
}

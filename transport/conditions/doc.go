// Package conditions knows everything that needs somebody. The status screen, the API, the
// gauge tallyvault_condition, the alert rules and the observability map all come from its one table.
//
// A [Row] is one kind of trouble. Its check looks at what a single node knows at one moment, the
// [Sight], and returns a [Finding] for each object concerned. So every condition is visible from one
// node, also while the committee accepts nothing.
//
// A [Watcher] repeats all checks every two seconds, and remembers what only a comparison over time can
// show, such as an oracle that stopped. Checks that walk over all meters or payers have rounds of their
// own: with very many records these are less frequent, and do not delay the others. They pause for at most 30 s,
// and beyond 500,000 meters and unreleased settlements for longer in proportion. Some causes are only in
// the journal. A round reads a limited number of them, and a finding lacks its cause until then.
//
// A finding states whose records it shows. Without a key, readers get only the findings about the
// committee. Those about an agreement, an account or a waiting command reach only the people who may read it.
//
// To add a condition, write its check, a row in the table, and a section in the runbook that the
// row names.
package conditions

// Package readiness answers whether a cluster can go live, with reasons.
//
// [Rows] is the only table of the conditions. The command "tallyvault readiness" judges its rows, and the page
// runbooks/MAINNET_READINESS_CHECKLIST.md is made from it. A row is green, red, or grey if it cannot be judged. A
// cluster is ready if all rows are green. Rows about markets do not apply while no market has a meter, and count as green.
//
// A [Snapshot] has the answers of all nodes. One node can lie. So a row about replicated state needs the answers of a
// majority and takes the worst one: a lying node can make a row red, never green. A row about the nodes
// themselves, such as their metrics, needs the answers of all. The reasons name the nodes that did not answer. The
// members are those of the newest committee that any node can prove, so a lying node cannot invent or hide any.
package readiness

// Package office groups the tools for people's files: spreadsheets, bank statements, accounting exports and meter
// data, and the browser forms that take such files. It may import review and base.
//
// Neither a node nor the signing of commands imports it.
package office

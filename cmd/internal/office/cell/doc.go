// Package cell is the grammar of the cells in people's tables: dates, times, numbers and the labels of totals.
//
// It says what a cell can mean, and a cell can have several meanings: 20261130 is a number and a day. Each reader decides
// what a column means, because their proofs differ: balances, registers, or the meters of a cluster.
//
//	text.go    letters and digits of other scripts
//	moment.go  dates and intervals
//	clock.go   times of day, and their zones
//	names.go   months, weekdays and time zones
//	day.go     days alone
//	number.go  numbers with their signs, decimal marks and units
//	totals.go  the words for totals
package cell

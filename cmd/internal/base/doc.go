// Package base groups what all other folders of cmd/internal may import: local files, text for people, the terminal,
// and reads of the API. It imports none of those folders.
//
// A node imports much of it, so code that parses sheets, statements or meter data belongs in office.
package base

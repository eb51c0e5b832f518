// Package meterdata reads files of interval values in any supported format, packed or not. The
// packages of the formats read the content; the result is always an [intervals.File].
//
// The first bytes of a file show its format, not its name. Archives in the formats zip, gzip
// and tar may contain each other. All files with readings in them are read as parts of one
// file. If the format's reader rejects one of them, the whole archive is rejected.
//
// Utilities put other files beside the data: web pages, documents, stylesheets. They are left
// out, and a note names each. A file that may hold readings, but is not read, counts as a
// problem. If an archive holds readings in two formats, the user must choose one, because both
// may describe the same energy.
package meterdata

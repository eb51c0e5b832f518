// Package smallfile writes the files that people exchange, such as keys and signed commands. It writes atomically: a
// file is complete or does not exist. If a person gives the wrong kind of file, it can name the kind.
package smallfile

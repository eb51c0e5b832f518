// Package compat holds the files that each release offered and stored. It has no code.
//
// A release is a directory below releases, named after its commit. Its own program and sources
// wrote the files there, and they never change:
//
//	surface.txt    commands, flags, variables, routes, JSON members, metrics, and names in Python and Node.js
//	api.zip.zst    the Go API, as apidiff writes it
//	world.tar.gz   three stopped nodes and all files of their users, with the facts about them
//	eras.tar.zst   that world later: sealed segments, a second era, a replaced node, a witness, and a crash
//
// Its journal is in deploy/journals. The guards in cmd/systemtest/compat read these files.
package compat

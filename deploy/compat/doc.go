// Package compat holds the files that each release offered and stored. It has no code; the guards in
// cmd/systemtest/compat read the files.
//
// A release is a directory below releases, named after its commit. The file order.txt lists them, the oldest
// first. The release's own program and sources wrote these files, and they never change:
//
//	surface.diff      commands, flags, variables, routes, JSON members, metrics, and names in Python and Node.js,
//	                  as far as they differ from the release before
//	api.zip.zst       the Go packages whose API differs from the release before, as apidiff writes them
//	members.txt       the JSON members that each successful call in its command scripts printed
//	world.tar.zst     three stopped nodes, a fund with claims, and all files of their users, with the facts about them
//	eras.tar.zst      a second era, a replaced node, a witness, and a crash
//	sealed.tar.patch  a backup with a sealed segment, as far as its bytes differ from eras.tar.zst of v1.1.0
//
// From v1.2.0 on, the files were added before the release's last commit. The later commits changed nothing that is
// stored or offered.
//
// Its journal is in deploy/journals. From v1.2.0 on, that journal and eras.tar.zst have corrections, and from v1.4.0
// on takes, lines of the bank and a price series.
//
// Only v1.2.0 has clients.diff, with the names in tallyvault_api.py and api.mjs. Later releases have them in surface.diff.
//
// The releases up to v1.1.0 are stored whole: surface.txt, the API of all packages, world.tar.gz without a fund,
// and from v1.0.0 on eras.tar.zst with sealed segments. The scripts of v1.1.0 are those of v1.1.1, which has their members.
package compat

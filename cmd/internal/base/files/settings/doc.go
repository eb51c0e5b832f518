// Package settings reads the configuration file of the command line, the values that
// "tallyvault use" saves, and the saved formats and mappings of tables.
//
// The configuration file is a small, strict subset of YAML, so that editors support it. Each
// line is "name: value", where name is the name of a flag, or "- item" in a list. Comments
// begin with # at the start of a line or after a space.
//
//	# node-a
//	dir: /var/lib/tallyvault
//	api-listen: 0.0.0.0:8443
//	log-format: json
//	api:
//	  - https://a.example:8443
//	  - https://b.example:8443
//
// A value may stand in double quotes, with the escapes \" and \\, or in single quotes, where a
// quote is written twice. Everything else in YAML (nesting, anchors, types, several documents,
// flow lists, block text) is an error that names the line: a configuration that its author
// misunderstands is worse than none.
package settings

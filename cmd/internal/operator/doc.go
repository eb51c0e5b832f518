// Package operator groups the work of running a committee: its genesis, the checks of a machine and of a cluster,
// the migration from v0.1.0, and notifications. Of cmd/internal, it may import only base.
package operator

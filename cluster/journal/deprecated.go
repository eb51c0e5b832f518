package journal

// Deprecated: use [Journal.SyncWithProgress].
func (j *Journal) SyncInSteps(step func(what string)) error { return j.SyncWithProgress(step) }

// OpenDryRun is a dry run with the strict checks of [Open].
//
// Deprecated: use [OpenForNode] with [NodeOptions.DryRun], which opens the journal as a node does.
func OpenDryRun(dir string) (*Journal, error) { return open(dir, production, dryRunning) }

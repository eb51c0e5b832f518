package journal

// Deprecated: use [Journal.SyncWithProgress].
func (j *Journal) SyncInSteps(step func(what string)) error { return j.SyncWithProgress(step) }

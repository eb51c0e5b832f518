package peer

// Deprecated: use [RefusalReasons].
func Reasons() []string { return RefusalReasons() }

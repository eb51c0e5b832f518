package reference

// Deprecated: use [Render].
func Draw(s Source) (Page, error) { return Render(s) }

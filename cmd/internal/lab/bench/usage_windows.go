package bench

// ownCPUSeconds returns 0, because the benchmark does not run on Windows.
func ownCPUSeconds() float64 { return 0 }

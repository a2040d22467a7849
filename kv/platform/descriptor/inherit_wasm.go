package descriptor

// The simulator's processes inherit nothing.
func inherited(int) bool { return false }

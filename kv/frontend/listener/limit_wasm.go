package listener

// OpenLimit returns a large number: the simulator does not limit open files.
func OpenLimit() int { return 1 << 30 }

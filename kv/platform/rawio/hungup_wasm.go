package rawio

// HungUp returns false: the simulator's connections have no file descriptors.
func HungUp(int) bool { return false }

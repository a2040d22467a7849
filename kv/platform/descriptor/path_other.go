//go:build !linux

package descriptor

// Other systems name descriptors only in /dev.

func belongsToProcess(string) bool    { return false }
func listsOwnDescriptors(string) bool { return false }

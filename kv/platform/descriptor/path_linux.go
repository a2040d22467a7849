package descriptor

import (
	"os"
	"regexp"
)

// /proc/self and /proc/thread-self are links to these folders.
var (
	processFolder    = regexp.MustCompile(`^/proc/\d+$`)
	descriptorFolder = regexp.MustCompile(`^/proc/(\d+)(/task/\d+)?/fd$`)
)

// belongsToProcess reports whether a step of resolve is a folder that lasts only as long as some process.
func belongsToProcess(step string) bool { return processFolder.MatchString(step) }

// listsOwnDescriptors reports whether dir is the folder of descriptors of any thread of this process.
func listsOwnDescriptors(dir string) bool {
	match := descriptorFolder.FindStringSubmatch(dir)
	if match == nil {
		return false
	}
	_, err := os.Stat("/proc/self/task/" + match[1])
	return err == nil
}

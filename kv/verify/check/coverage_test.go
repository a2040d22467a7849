package check

import "testing"

func TestOneWorkingFaultDoesNotExcuseANamedOne(t *testing.T) {
	faults := []Injected{{Class: Kills, Error: "refused"}, {Class: Kills}, {Class: Disks, Error: "refused"}}
	for list, fails := range map[string]bool{"all": false, "all,kill": false, "kill,disk": true} {
		if err := FailedFaults(NamedClasses([]string{list}), faults); (err != nil) != fails {
			t.Errorf("%s: %v", list, err)
		}
	}
}

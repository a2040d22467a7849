package datadir

import (
	"os"
	"strings"
	"testing"
)

// On a full copy-on-write file system, Lock may fail to truncate the file. The stamp of a longer pid then leaves its end there.
func TestLockCheckIgnoresTheRestOfAnOlderStamp(t *testing.T) {
	lock, err := Lock(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	older := []byte("1234567890" + strings.Repeat(" ", 32) + "\n")
	if err := os.WriteFile(lock.Name(), older, 0o600); err != nil {
		t.Fatal(err)
	}
	check := NewLockCheck(lock)
	if err := check.Run(); err != nil {
		t.Fatal(err)
	}
	for _, copied := range [][]byte{older, nil} {
		if err := os.WriteFile(lock.Name(), copied, 0o600); err != nil {
			t.Fatal(err)
		}
		if check.Run() == nil {
			t.Errorf("overwriting the file with %q is not noticed", copied)
		}
	}
}

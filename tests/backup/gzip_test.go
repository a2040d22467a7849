package backup

import (
	"bytes"
	"compress/gzip"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"raftkv/tests/cluster"
)

func TestVerifyReadsGzip(t *testing.T) {
	const sample = "../stored/format-1.backup"
	plain, err := os.ReadFile(sample)
	var packed bytes.Buffer
	zip, file := gzip.NewWriter(&packed), filepath.Join(t.TempDir(), "backup.gz")
	zip.Write(plain)
	if err := errors.Join(err, zip.Close(), os.WriteFile(file, packed.Bytes(), 0o600)); err != nil {
		t.Fatal(err)
	}
	if got, want := cluster.Must(t, "backup", "verify", file), cluster.Must(t, "backup", "verify", sample); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if err := os.Truncate(file, int64(packed.Len()-4)); err != nil {
		t.Fatal(err)
	}
	refused(t, "gzip file is damaged", "backup", "verify", file)
}

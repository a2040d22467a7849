package cluster

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
)

// samples is the lock of all samples, and how many tests of this process need it.
var samples struct {
	sync.Mutex
	users int
	lock  *os.File
}

// UnpackSample unpacks the data folder of a stopped cluster into a temporary folder. Samples have the same addresses,
// and some the same cluster id, so nodes of two samples would take each other for members. A file lock therefore admits
// one test process at a time.
func UnpackSample(t testing.TB, archive string) string {
	t.Helper()
	dir := t.TempDir()
	if err := lockSamples(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(unlockSamples)
	if err := unpack(archive, dir); err != nil {
		t.Fatalf("%s: %v", archive, err)
	}
	return dir
}

func unpack(archive, dir string) error {
	packed, err := os.ReadFile(archive)
	if err != nil {
		return err
	}
	unzipped, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return err
	}
	for files := tar.NewReader(unzipped); ; {
		header, err := files.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		path := filepath.Join(dir, header.Name)
		switch header.Typeflag {
		case tar.TypeDir:
			err = os.MkdirAll(path, 0o700)
		case tar.TypeReg, tar.TypeGNUSparse:
			err = writeSparse(path, files, header.Size)
		default:
			err = fmt.Errorf("%s is neither a file nor a folder", header.Name)
		}
		if err := errors.Join(err, os.Chmod(path, header.FileInfo().Mode().Perm())); err != nil {
			return err
		}
	}
}

// writeSparse leaves holes in place of zeros. A sample has 200 MB of preallocated log, which nodes would flush at their start.
func writeSparse(path string, from io.Reader, size int64) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	buffer, zeros := make([]byte, 64<<10), make([]byte, 64<<10)
	for at := int64(0); at < size && err == nil; at += int64(len(buffer)) {
		block := buffer[:min(size-at, int64(len(buffer)))]
		_, err = io.ReadFull(from, block)
		if err == nil && !bytes.Equal(block, zeros[:len(block)]) {
			_, err = file.WriteAt(block, at)
		}
	}
	return errors.Join(err, file.Truncate(size), file.Close())
}

func lockSamples() error {
	samples.Lock()
	defer samples.Unlock()
	if samples.users == 0 {
		lock, err := lockFile("raftkv-test-samples.lock", syscall.LOCK_EX)
		if err != nil {
			return err
		}
		samples.lock = lock
	}
	samples.users++
	return nil
}

func unlockSamples() {
	samples.Lock()
	defer samples.Unlock()
	if samples.users--; samples.users == 0 {
		samples.lock.Close()
	}
}

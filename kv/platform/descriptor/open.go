package descriptor

import (
	"io"
	"math"
	"os"
	"slices"
	"sync"
)

// pipes has the content of each pipe or device that ReadFile has read, as []byte by path.
var pipes sync.Map

// ReadFile reads a small file that a user has named, such as a password or a certificate. It fails if Check does.
//
// Every call returns the whole content. A regular file is read anew. A pipe is read once in the life of the process, because a second
// read would be empty or block for ever. The first call for a pipe must not run concurrently with another one.
func ReadFile(path string) ([]byte, error) {
	if content, ok := pipes.Load(path); ok {
		return slices.Clone(content.([]byte)), nil
	}
	f, err := Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if info.Mode().IsRegular() {
		return io.ReadAll(io.NewSectionReader(f, 0, math.MaxInt64)) // on macOS, all opens of /dev/fd/3 share one offset
	}
	content, err := io.ReadAll(f)
	if err != nil {
		return nil, err
	}
	pipes.Store(path, slices.Clone(content))
	return content, nil
}

// Open is os.Open for a path that a user has given. It fails if Check does.
func Open(path string) (*os.File, error) {
	if err := Check(path); err != nil {
		return nil, err
	}
	return os.Open(path)
}

// Create is os.Create for a path that a user has given. It fails if Check does.
func Create(path string) (*os.File, error) {
	if err := Check(path); err != nil {
		return nil, err
	}
	return os.Create(path)
}

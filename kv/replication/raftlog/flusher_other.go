//go:build !linux && !wasm

package raftlog

// flusher writes a log's entries to files and to the disk.
type flusher struct{}

func newFlusher() flusher { return flusher{} }

// writeAt writes parts to a file, one behind the other, from an offset on.
func (flusher) writeAt(file diskFile, parts [][]byte, at int64) error {
	for _, part := range parts {
		n, err := file.WriteAt(part, at)
		if err != nil {
			return err
		}
		at += int64(n)
	}
	return nil
}

// flush returns when what was written to a file is on disk.
func (flusher) flush(file diskFile) error { return file.Sync() }

func (flusher) close() {}

// flushData flushes a file on the calling thread.
func flushData(file interface{ Sync() error }) error { return file.Sync() }

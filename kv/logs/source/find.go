// Package source finds the files of logs and reads them: rotated, compressed,
// growing, or standard input.
package source

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"raftkv/kv/platform/descriptor"
	"raftkv/kv/platform/diskfile"
)

// Stdin is the path that stands for standard input.
const Stdin = "-"

// Stream is one log: a file with its rotated predecessors, which are read one
// after the other as if they were one.
type Stream struct {
	// Path is that of the file that is written to; a rotated one has a suffix.
	Path string
	// Node is the node whose log it is, as far as the path tells. Lines that name
	// a node are that one's.
	Node string
	// Files are the paths, oldest first.
	Files []string
	// Console: it is that of a node, and only the last words of processes are read. One that is
	// named itself is a file like others.
	Console bool
	// Piped: it is standard input, or another pipe, such as bash makes of <(command). What was
	// read of it is gone, and more may never come.
	Piped bool
}

// Open opens a file of the stream.
func (s *Stream) Open(path string, stdin io.Reader) (*File, error) {
	if !s.Console {
		return Open(path, stdin)
	}
	text, err := (&Console{Path: path}).Text()
	return &File{Path: path, r: bytes.NewReader(text), size: -1, done: func() {}}, err
}

// logName is what counts as a log in a folder.
var logName = regexp.MustCompile(`(?i)\.(jsonl|ndjson|log|out)(\.\d{1,6}|[.-]\d{4}-?\d\d-?\d\d[^.]*)?(\.gz|\.zst|\.bz2|\.xz|\.lz4|\.Z)?$`)

// Folders that a node keeps beside its log, or a file system in its root, and that hold no logs.
var noLogs = []string{"groups", "snapshots", "wal", "lost+found"}

func holdsNoLogs(folder string) bool {
	return slices.Contains(noLogs, folder) || strings.HasPrefix(folder, ".")
}

// Unlisted is the error of folders that could not be listed. What was found in others comes with it.
type Unlisted struct{ error }

// Unwrap returns why they could not.
func (u Unlisted) Unwrap() error { return u.error }

// Find lists the streams of what the user named: files, folders, or "-". In the
// folder of a cluster or of a node those are the nodes' logs and consoles; in any other,
// all files named like logs, at any depth. A file that is named twice is read once. With an Unlisted
// error it returns what it found all the same.
func Find(args []string) ([]Stream, error) {
	var paths, consoles []string
	var barred error
	for _, arg := range args {
		if arg == Stdin {
			paths = append(paths, arg)
			continue
		}
		if err := descriptor.Check(arg); err != nil {
			return nil, err
		}
		info, err := os.Stat(arg)
		if err != nil && len(args) > 1 {
			barred = errors.Join(barred, err) // the others are worth reading
			continue
		}
		if err != nil {
			return nil, err
		}
		if !info.IsDir() {
			paths = append(paths, filepath.Clean(arg))
			continue
		}
		found, unlisted, err := inFolder(arg)
		if err == nil && len(found) == 0 {
			err = unlisted
		}
		if err != nil {
			return nil, err
		}
		barred = errors.Join(barred, unlisted)
		if len(found) == 0 {
			return nil, fmt.Errorf("no logs found in %s: specify log files, or a folder with files named %q, \"*.log\" or \"*.jsonl\"",
				arg, nodeLog)
		}
		for _, path := range found {
			if c, ok := ConsoleOf(path); ok && isThere(c.Path) {
				consoles = append(consoles, c.Path)
			}
		}
		paths = append(paths, slices.DeleteFunc(found, func(path string) bool { return slices.Contains(consoles, path) })...)
	}
	// What the log tells comes before what the console does at the same time.
	streams := append(group(paths), consolesOf(consoles, paths)...)
	if barred != nil && len(streams) == 0 {
		return nil, barred
	}
	if barred != nil {
		return streams, Unlisted{barred}
	}
	return streams, nil
}

func isThere(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

// consolesOf makes streams of consoles, but for those that were named.
func consolesOf(paths, named []string) []Stream {
	var streams []Stream
	var seen files
	for _, path := range named {
		seen.add(path)
	}
	for _, path := range paths {
		if seen.add(path) {
			node, _ := ownNode(path)
			streams = append(streams, Stream{Path: path, Node: node, Files: []string{path}, Console: true})
		}
	}
	return streams
}

// nodeLog is where a node's log lies in its data folder.
var nodeLog = filepath.Join("log", "node.jsonl")

// nodeLogs are that and the node's trace.
var nodeLogs = filepath.Join("log", "*.jsonl*")

// Trace is the name of the file with a node's trace, which has many more lines than
// its log: see eventlog.Tracer.
const Trace = "trace.jsonl"

// isLog reports whether a file is named like a log. macOS keeps the attributes of a file in one whose name begins with "._".
func isLog(path string) bool {
	return logName.MatchString(path) && !strings.HasPrefix(filepath.Base(path), "._")
}

// isNodeLog reports whether a log has a name that a node or a rotation gives it. A duplicate such as "node 2.jsonl" has not.
func isNodeLog(path string) bool {
	name := filepath.Base(path)
	return strings.HasPrefix(name, filepath.Base(nodeLog)) || strings.HasPrefix(name, Trace)
}

var localNodeName = regexp.MustCompile(`^n\d+$`)

// InDuplicate reports whether dir is the folder of `raftkv up`, and path lies in a subfolder that it has not named, such as "n1 copy".
func InDuplicate(dir, path string) bool {
	below, err := filepath.Rel(dir, path)
	first, _, _ := strings.Cut(below, string(filepath.Separator))
	return err == nil && !localNodeName.MatchString(first) && isThere(filepath.Join(dir, "cluster.json"))
}

// inFolder finds the logs in a folder. unlisted is why folders in it, whose logs are missing then, could
// not be listed.
func inFolder(dir string) (found []string, unlisted, err error) {
	for _, pattern := range []string{nodeLogs, filepath.Join("*", nodeLogs)} {
		found, err := diskfile.Glob(dir, pattern)
		if err != nil {
			return nil, nil, err
		}
		found = slices.DeleteFunc(found, func(path string) bool { return !isLog(path) || InDuplicate(dir, path) })
		if slices.ContainsFunc(found, isNodeLog) {
			found = slices.DeleteFunc(found, func(path string) bool { return !isNodeLog(path) })
		}
		if len(found) > 0 {
			if pattern != nodeLogs {
				for _, barred := range Barred(dir, filepath.Dir(nodeLogs)) {
					unlisted = errors.Join(unlisted, barred)
				}
			}
			return found, unlisted, nil
		}
	}
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		switch {
		case errors.Is(err, fs.ErrNotExist): // rotated away meanwhile
			return nil
		case err != nil && path == dir:
			return err
		case d.IsDir() && path != dir && holdsNoLogs(d.Name()):
			return filepath.SkipDir
		case err != nil: // the others are worth reading
			unlisted = errors.Join(unlisted, err)
		case isLog(path) && isFile(path, d):
			found = append(found, path)
		}
		return nil
	})
	return found, unlisted, err
}

// Barred returns the folders of that name, in those of a cluster's nodes, that the user may not list: a
// pattern passes over them without a word.
func Barred(cluster, name string) (all []*fs.PathError) {
	nodes, _ := os.ReadDir(cluster) // whoever asks has listed it
	for _, node := range nodes {
		if holdsNoLogs(node.Name()) {
			continue
		}
		f, err := os.Open(filepath.Join(cluster, node.Name(), name))
		if err == nil {
			_ = f.Close() // only opened
			continue
		}
		if barred := (*fs.PathError)(nil); errors.Is(err, fs.ErrPermission) && errors.As(err, &barred) {
			all = append(all, barred)
		}
	}
	return all
}

// isFile reports whether an entry of a folder is a file, or a link to one, as all of
// Kubernetes' /var/log/containers are.
func isFile(path string, d fs.DirEntry) bool {
	if d.Type()&fs.ModeSymlink == 0 {
		return d.Type().IsRegular()
	}
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

// group makes streams of files, in the order in which they were named.
func group(paths []string) []Stream {
	var streams []Stream
	at := make(map[string]int)
	paths = once(paths)
	for _, path := range paths {
		if isPipe(path) {
			streams = append(streams, Stream{Path: path, Node: nodeOf(path), Files: []string{path}, Piped: true})
			continue
		}
		base, _ := splitRotated(path, paths)
		i, known := at[base]
		if !known {
			i = len(streams)
			at[base] = i
			streams = append(streams, Stream{Path: base, Node: nodeOf(base)})
		}
		streams[i].Files = append(streams[i].Files, path)
	}
	for i := range streams {
		slices.SortStableFunc(streams[i].Files, func(a, b string) int {
			_, ageA := splitRotated(a, paths)
			_, ageB := splitRotated(b, paths)
			return strings.Compare(ageA, ageB)
		})
	}
	disambiguate(streams)
	return streams
}

// isPipe reports whether a file, or what stands for standard input, can be read only once.
func isPipe(path string) bool {
	if path == Stdin {
		return true
	}
	info, err := os.Stat(path)
	return err == nil && !info.Mode().IsRegular()
}

// once leaves out files that were named before, perhaps by another name.
func once(paths []string) []string {
	var seen files
	return slices.DeleteFunc(slices.Clone(paths), func(path string) bool { return !seen.add(path) })
}

// files are those that were seen.
type files []fs.FileInfo

// add reports whether a file was not among them.
func (all *files) add(path string) bool {
	if path == Stdin {
		return true
	}
	info, err := os.Stat(path)
	if err != nil { // whoever reads it says so
		return true
	}
	if slices.ContainsFunc(*all, func(other fs.FileInfo) bool { return os.SameFile(info, other) }) {
		return false
	}
	*all = append(*all, info)
	return true
}

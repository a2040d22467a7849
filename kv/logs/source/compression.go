package source

import (
	"bufio"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"strings"
)

// compression is a form in which files are compressed.
type compression struct {
	name  string
	magic string // how files begin: names may lie
	// unpack is the command that decompresses what logfilter cannot read; %s is the file.
	unpack string
}

var compressions = []compression{
	{name: "gzip", magic: "\x1f\x8b"},
	{name: "zstd", magic: "\x28\xb5\x2f\xfd"},
	{name: "bzip2", magic: "BZh"},
	{"xz", "\xfd7zXZ", "xz -dc %s"},
	{"lz4", "\x04\x22\x4d\x18", "lz4 -dc %s"},
	{"compress", "\x1f\x9d", "zcat %s"},
	{"zip", "PK\x03\x04", "unzip -p %s"},
}

// compressionOf tells a compressed file by what it begins with; its name is empty if it is none.
func compressionOf(begins func(magic string) bool) compression {
	for _, p := range compressions {
		if begins(p.magic) {
			return p
		}
	}
	return compression{}
}

// UnsupportedFormatError is the error of a file in a form that logfilter does not read. It says what to
// type instead.
type UnsupportedFormatError struct{ path, form, command string }

// Error implements error.
func (e *UnsupportedFormatError) Error() string {
	where := fmt.Sprintf("%s is %s, which logfilter does not read", nameOf(e.path), e.form)
	if e.path == Stdin {
		return fmt.Sprintf("%s: put '%s |' before it", where, fmt.Sprintf(e.command, Stdin))
	}
	return fmt.Sprintf("%s: %s | logfilter -", where, fmt.Sprintf(e.command, ShellQuote(e.path)))
}

// ShellQuote makes one word of a text for a suggested command.
func ShellQuote(text string) string {
	if strings.Trim(text, safeInShell) == "" {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

const safeInShell = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./:+,@%="

// nameOf is what users call a path.
func nameOf(path string) string {
	if path == Stdin {
		return "standard input"
	}
	return path
}

// isArchive reports whether a text begins as tar writes archives.
func isArchive(b []byte) bool {
	const at = 257
	return len(b) >= at+5 && string(b[at:at+5]) == "ustar"
}

// gzipMembers reads concatenated gzip streams. gzip.Reader would hold back the end of one until the next one begins.
type gzipMembers struct {
	in     *bufio.Reader
	member *gzip.Reader
	ended  bool
}

func (g *gzipMembers) Read(b []byte) (n int, err error) {
	for n == 0 && err == nil && len(b) > 0 {
		if g.ended {
			if err := g.member.Reset(g.in); err != nil {
				return 0, err
			}
		}
		g.member.Multistream(false)
		n, err = g.member.Read(b)
		if g.ended = errors.Is(err, io.EOF); g.ended {
			err = nil
		}
	}
	return n, err
}

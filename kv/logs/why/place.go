package why

import (
	"bufio"
	"bytes"
	"fmt"

	"raftkv/kv/logs/source"
)

// maxLineBytes is how long a line may be to be looked for: what is longer is shown in parts.
const maxLineBytes = 8 << 20

// locate gives lines their place as file:number, or only the file if they are no longer there. It reads each file once at most.
func locate(streams []source.Stream, lines ...*Line) {
	for i, s := range streams {
		wanted := make(map[string][]*Line)
		for _, l := range lines {
			switch {
			case l.file != "" || l.raw == nil || l.stream != i:
			case s.Path == source.Stdin:
				l.file = "standard input"
			default:
				l.file, wanted[string(l.raw)] = s.Path, append(wanted[string(l.raw)], l)
			}
		}
		for _, path := range s.Files {
			if len(wanted) > 0 && !s.Piped {
				locateInFile(path, wanted)
			}
		}
	}
}

// locateInFile removes the lines that it finds from wanted. A read error leaves the others without a number.
func locateInFile(path string, wanted map[string][]*Line) {
	f, err := source.Open(path, nil)
	if err != nil {
		return
	}
	defer f.Close()
	lines := bufio.NewScanner(f)
	lines.Buffer(nil, maxLineBytes)
	for n := 1; len(wanted) > 0 && lines.Scan(); n++ {
		text := bytes.TrimRight(lines.Bytes(), "\r")
		for _, l := range wanted[string(text)] {
			l.file = fmt.Sprintf("%s:%d", path, n)
			delete(wanted, string(text))
		}
	}
}

package source

import (
	"bufio"
	"bytes"
	"fmt"
)

// maxPlacedLine is how long a line may be to be looked for: what is longer is shown in parts.
const maxPlacedLine = 8 << 20

// Places returns the place of each line as file:number, or only the stream's name if the line is no longer there or a read fails.
// It reads each file once at most.
func (s Stream) Places(lines []string) map[string]string {
	name, places, wanted := s.Path, make(map[string]string), make(map[string]bool)
	if s.Path == Stdin {
		name = "standard input"
	}
	for _, line := range lines {
		places[line], wanted[line] = name, true
	}
	for _, path := range s.Files {
		if len(wanted) > 0 && !s.Piped && s.Path != Stdin {
			placeInFile(path, wanted, places)
		}
	}
	return places
}

// placeInFile moves the lines that it finds from wanted to places.
func placeInFile(path string, wanted map[string]bool, places map[string]string) {
	f, err := Open(path, nil)
	if err != nil {
		return
	}
	defer f.Close()
	lines := bufio.NewScanner(f)
	lines.Buffer(nil, maxPlacedLine)
	for n := 1; len(wanted) > 0 && lines.Scan(); n++ {
		if text := bytes.TrimRight(lines.Bytes(), "\r"); wanted[string(text)] {
			places[string(text)] = fmt.Sprintf("%s:%d", path, n)
			delete(wanted, string(text))
		}
	}
}

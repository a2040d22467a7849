package password

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"raftkv/kv/platform/descriptor"
)

// Source gives the passwords that are valid now. Its methods may be called from any goroutine.
type Source struct {
	path  string // "": they never change
	mu    sync.Mutex
	valid atomic.Pointer[[]string]

	warnings []string // guarded by mu
}

// Fixed returns a source of one password, or of none if it is empty.
func Fixed(text string) *Source {
	s := new(Source)
	var valid []string
	if text != "" {
		valid = acceptedForms(text)
	}
	if hasInvisible(strings.TrimPrefix(text, byteOrderMark)) {
		s.warnings = []string{"the password " + invisibleWarning}
	}
	s.valid.Store(&valid)
	return s
}

// Open returns the passwords of a file, one a line. The first is the newest; the others stay
// valid while clients change over. Those of a pipe never change.
func Open(path string) (*Source, error) {
	s := &Source{path: path}
	s.valid.Store(new([]string))
	_, err := s.Refresh()
	if info, failed := os.Stat(path); failed == nil && !info.Mode().IsRegular() {
		s.path = ""
	}
	return s, err
}

// Refresh reads the file again and reports whether the passwords have changed. On an error,
// as while the file is being replaced, those of before stay valid.
func (s *Source) Refresh() (changed bool, err error) {
	if s.path == "" {
		return false, nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	content, err := descriptor.ReadFile(s.path)
	if err != nil {
		return false, fmt.Errorf("cannot read the password file: %w", err)
	}
	valid, warnings := parseFile(s.path, string(content))
	if len(valid) == 0 {
		return false, fmt.Errorf(`password file %s is empty, or has only comments: put the password on its first line. `+
			`A password that begins with "# " counts as a comment, and works only in RAFTKV_PASSWORD, without the file`, s.path)
	}
	s.warnings = warnings
	if slices.Equal(valid, *s.valid.Load()) {
		return false, nil
	}
	s.valid.Store(&valid)
	return true, nil
}

// Current returns the password to give others as the file has it now. It reads the file each time.
func (s *Source) Current() string {
	if s.Changes() {
		_, _ = s.Refresh() // else that of before
	}
	return s.Newest()
}

// Warnings describes the passwords that are probably not as the user meant them. It quotes none.
func (s *Source) Warnings() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.warnings
}

// Changes reports whether the passwords may change.
func (s *Source) Changes() bool { return s != nil && s.path != "" }

// Valid returns the passwords, newest first. If there are none, no authentication is required. The caller must not
// modify the list.
func (s *Source) Valid() []string {
	if s == nil {
		return nil
	}
	return *s.valid.Load()
}

// Newest returns the password to give others, or "".
func (s *Source) Newest() string {
	if valid := s.Valid(); len(valid) > 0 {
		return valid[0]
	}
	return ""
}

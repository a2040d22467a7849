package password

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestPasswordsTravelUnreadOrStay(t *testing.T) {
	for _, addr := range []string{"127.0.0.1:7001", "127.8.9.1:1", "[::1]:7001", "localhost:7001", "LOCALHOST", "[::ffff:127.0.0.1]:1"} {
		if err := CheckSafeToSend(addr, false, false); err != nil {
			t.Errorf("%s: %v", addr, err)
		}
	}
	for _, addr := range []string{"10.0.0.1:7001", "[2001:db8::1]:7001", "db1:7001", "localhost.example:1", "127.0.0.1.example:1", ":7001", ""} {
		if err := CheckSafeToSend(addr, false, false); !errors.Is(err, ErrCleartext) {
			t.Errorf("%s: %v", addr, err)
		}
		if CheckSafeToSend(addr, true, false) != nil || CheckSafeToSend(addr, false, true) != nil {
			t.Errorf("%s is refused with TLS, or when it was asked for", addr)
		}
	}
}

func TestHash(t *testing.T) {
	h := NewHash("sesame")
	if !h.Matches("sesame") || h.Matches("Sesame") || h.Check() != nil {
		t.Errorf("%s matches the wrong passwords", h)
	}
	for _, bad := range []Hash{"", "sesame", "pbkdf2-sha256$1$$", h[:len(h)-2], "pbkdf2-sha256$99999999999$00112233445566778899$00", "md5" + h[len(scheme):]} {
		if bad.Check() == nil || bad.Matches("sesame") || bad.Matches("") {
			t.Errorf("%q passes for a hash", bad)
		}
	}
}

func TestFileIsReadAgain(t *testing.T) {
	path := filepath.Join(t.TempDir(), "password")
	write := func(content string) {
		t.Helper()
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := Open(path); err == nil {
		t.Error("a file that is not there was read")
	}
	write("\n")
	if _, err := Open(path); err == nil {
		t.Error("an empty file gives a password")
	}
	write("old\n")
	s, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	write("new\r\n\nold\nnew\n")
	if changed, err := s.Refresh(); !changed || err != nil || !slices.Equal(s.Valid(), []string{"new", "old"}) || s.Newest() != "new" {
		t.Errorf("%v, %v: %q", changed, err, s.Valid())
	}
	write("")
	if changed, err := s.Refresh(); changed || err == nil || s.Newest() != "new" {
		t.Errorf("an emptied file: %v, %v: %q", changed, err, s.Valid())
	}
	write("newest\n")
	if got := s.Current(); got != "newest" {
		t.Errorf("who asks for the password gets %q", got)
	}
}

func TestFilesAsPeopleWriteThem(t *testing.T) {
	for _, test := range []struct {
		content string
		valid   []string
		warning string
	}{
		{"# test cluster\n#\n  # indented\nsesame\n \n\t\r\n\u00a0\u200b\n", []string{"sesame"}, ""},
		{"\ufeff# test cluster\r\nopen sesame\r\n", []string{"open sesame"}, ""},
		{"\ufeff\nsesame", []string{"sesame"}, ""},
		{"# sesame\n \n", nil, ""},
		{"\ufeff# sesame\r\n\r\n", nil, ""},
		{"\t#\tsesame", nil, ""},
		{"#\r\n", nil, ""},
		{"#sesame\n", []string{"#sesame"}, `file:1: the password begins with "#"`},
		{"# one\n# two\n", nil, ""},
		{" \n", nil, ""},
		{"new\n#sesame\n", []string{"new", "#sesame"}, `file:2: the password begins with "#"`},
		{"\ufeffsesame\nold\n", []string{"\ufeffsesame", "sesame", "old"}, "byte order mark"},
		{"\nsesame \n", []string{"sesame "}, "file:2: the password has invisible characters"},
		{"sesame\u200b\n", []string{"sesame\u200b"}, "invisible characters"},
		{"\xff\xfe#\x00 \x00c\x00\n\x00s\x00\n\x00", []string{"\x00s\x00"}, "UTF-16"},
	} {
		valid, warnings := parseFile("file", test.content)
		said := strings.Join(warnings, "\n")
		if !slices.Equal(valid, test.valid) || !strings.Contains(said, test.warning) || test.warning == "" && said != "" {
			t.Errorf("%q gives %q, with the warnings %q", test.content, valid, said)
		}
		if strings.Contains(said, "sesame") {
			t.Errorf("a warning has the password: %s", said)
		}
	}
}

// As in --password-file <(command). With a named pipe, a second read would keep a node from ever stopping.
func TestAPipeIsReadOnce(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	fmt.Fprintln(w, "sesame")
	w.Close()
	if _, err := unix.FcntlInt(r.Fd(), unix.F_SETFD, 0); err != nil { // as if it were inherited
		t.Fatal(err)
	}
	s, err := Open(fmt.Sprintf("/dev/fd/%d", r.Fd()))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.Refresh(); err != nil || s.Changes() || s.Current() != "sesame" {
		t.Errorf("it changes: %v, has %q, and a refresh gives: %v", s.Changes(), s.Current(), err)
	}
}

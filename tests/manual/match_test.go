package manual

import (
	"strings"
	"testing"
)

func TestMatcher(t *testing.T) {
	for _, c := range []struct {
		shown, printed string
		same           bool
	}{
		{"OK", "OK\n", true},
		{"OK", "ERR\n", false},
		{"n3 is ready", "waiting for n3 to catch up\nn3 is ready\n", true},
		{"", "", true},
		{"", "something\n", false},
		{"something", "", false},
		{"a   b", "  a b  \n\n", true},
		{"a b", "ab", false},
		{"n1 killed (pid 4711)", "n1 killed (pid 123456)", true},
		{"n1 killed (pid 4711)", "n1 killed (pid )", false},
		{"took 1.2ms", "took 13.45ms", true},
		{"took 1.2ms", "took 998µs", true},
		{"took 2.61s", "took 1m3s", true},
		{"took 2.61 s", "took 870 ms", true},
		{"took 2.61s", "took 7", false},
		{"3 keys", "12 keys", true},
		{"3 keys", "12 slots", false},
		{"12.5k op/s", "998 op/s", true},
		{"998 op/s", "12.5k op/s", true},
		{"1.2 MB of 3 GiB", "999 kB of 12.5 MiB", true},
		{"slots 664,1802 move", "slots 5 move", true},
		{"127.0.0.1:7001", "127.0.0.1:20123", true},
		{"1.26", "1.26.8", true},
		{"fault 3c4ef7 heals", "fault abcdef heals", true},
		{"fault 3c4ef7 heals", "fault none heals", false},
		{"decade", "facade", false},
		{"deface", "deface", true},
		{"a.c", "abc", false},
		{"in .../n2/groups", "in /var/x/n2/groups", true},
		{"a ███▏ 3ms", "a █ 1ms", true},
		{"a\n...\nz", "a\nb\nc\nz\n", true},
		{"a\n...\nz", "a\nz\n", true},
		{"a\n...\nz", "a\nb\n", false},
		{"...", "", true},
		{"a\nb", "a b", false},
	} {
		if _, differ := differs(strings.Split(c.shown, "\n"), c.printed); differ == c.same {
			t.Errorf("shown %q, printed %q: differ is %v", c.shown, c.printed, differ)
		}
	}
}

func TestFirstDifference(t *testing.T) {
	for _, c := range []struct{ shown, printed, line string }{
		{"a\n...\nc\nd", "a\nb\nc\ne", "d"},
		{"a\nb", "b\nb", "a"},
		{"a", "a\nb", ""},
		{"a\nb", "a", "b"},
	} {
		if line, differ := differs(strings.Split(c.shown, "\n"), c.printed); !differ || line != c.line {
			t.Errorf("shown %q, printed %q: %q, %v", c.shown, c.printed, line, differ)
		}
	}
}

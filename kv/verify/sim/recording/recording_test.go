package recording_test

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"raftkv/kv/verify/sim/recording"
)

func TestTextRoundTrip(t *testing.T) {
	want := &recording.Recording{
		Setup: recording.Setup{Nodes: 5, Seed: 1 << 63, Scenario: "# é\nSET x \"1\"\n"}, Build: "3fa9c1d2", End: time.Minute, History: "5b1e",
		Inputs: []recording.Input{
			{At: 1200 * time.Millisecond, Path: "film?group=1&to=2"}, {At: 3 * time.Second, Path: "command", Body: `{"line":"SET a: #  1"}`},
		},
	}
	if got, err := recording.Parse(want.String()); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%s\nwas read as %+v, %v", want, got, err)
	}
}

func TestLimits(t *testing.T) {
	const first = "playground --build 00 --nodes 3 --seed 1\n"
	for text, want := range map[string]string{
		"SET x 1": "starting with `playground --build`",
		"playground --build 00 --nodes 6 --seed 1":   "1 to 5 nodes",
		"playground --build \x1b --nodes 3 --seed 1": "--build HASH",
		first + first:                                      "line 2: invalid line in recording: expected",
		first + "end 11m":                                  "from 0s to 10m",
		first + "at 2s: load\nat 1s: load":                 "line 3",
		first + "at 1s: \x1b[2J":                           "request must have a path",
		first + strings.Repeat("at 1s: load\n", 2001):      "2000 inputs",
		first + "at 1s: x " + strings.Repeat("x", 256<<10): "262144 bytes",

		first + `scenario "` + strings.Repeat("x", 16<<10+1) + `"`: "16384 bytes",
	} {
		if _, err := recording.Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.70q: got %v, want %q", text, err, want)
		}
	}
}

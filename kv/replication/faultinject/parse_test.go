package faultinject

import (
	"reflect"
	"strings"
	"testing"
	"time"
)

func group(n uint32) *uint32 { return &n }

func TestParse(t *testing.T) {
	for line, want := range map[string]Fault{
		"cut n1 n2":                       {Kind: Cut, Nodes: []string{"n1", "n2"}},
		"CUT n1 n2 ONE-WAY reset for 10s": {Kind: Cut, Nodes: []string{"n1", "n2"}, OneWay: true, Reset: true, For: 10 * time.Second},
		"isolate n1":                      {Kind: Isolate, Nodes: []string{"n1"}},
		"isolate-leader":                  {Kind: IsolateLeader, Nodes: []string{}},
		"isolate-leader 3":                {Kind: IsolateLeader, Nodes: []string{}, Group: group(3)},
		"split n1,n2 n3":                  {Kind: Split, Sides: [2][]string{{"n1", "n2"}, {"n3"}}},
		"delay 20ms":                      {Kind: Delay, Nodes: []string{}, Time: 20 * time.Millisecond},
		"delay n1 20ms±5ms":               {Kind: Delay, Nodes: []string{"n1"}, Time: 20 * time.Millisecond, Jitter: 5 * time.Millisecond},
		"delay n1 n2 1s+-1s":              {Kind: Delay, Nodes: []string{"n1", "n2"}, Time: time.Second, Jitter: time.Second},
		"bandwidth n1 n2 100kb/s":         {Kind: Bandwidth, Nodes: []string{"n1", "n2"}, Bytes: 100 << 10},
		"drop 1% seed 7":                  {Kind: Drop, Nodes: []string{}, Chance: 0.01, Seed: 7},
		"flip 0.1%":                       {Kind: Flip, Nodes: []string{}, Chance: 0.001},
		"slow-fsync n2 200ms":             {Kind: SlowFsync, Nodes: []string{"n2"}, Time: 200 * time.Millisecond},
		"full n2":                         {Kind: Full, Nodes: []string{"n2"}},
		"full n2 10mb":                    {Kind: Full, Nodes: []string{"n2"}, Bytes: 10 << 20},
		"full n2 1.5gb":                   {Kind: Full, Nodes: []string{"n2"}, Bytes: 1536 << 20},
		"flip-log n2 1":                   {Kind: FlipLog, Nodes: []string{"n2"}, Group: group(1)},
		"clock n3 -1h":                    {Kind: Clock, Nodes: []string{"n3"}, Time: -time.Hour},
		"clock-jumps n3 10s every 1s":     {Kind: ClockJumps, Nodes: []string{"n3"}, Time: 10 * time.Second, Every: time.Second},
		"transfer-storm 1 every 200ms":    {Kind: TransferStorm, Nodes: []string{}, Group: group(1), Every: 200 * time.Millisecond},
		"rule stale-reads":                {Kind: BreakRule, Rule: "stale-reads"},
		"rule no-barrier n1 n2 for 40s":   {Kind: BreakRule, Rule: "no-barrier", Nodes: []string{"n1", "n2"}, For: 40 * time.Second},
		"isolate-leader 1 breaking stale-reads for 20s": {Kind: IsolateLeader, Group: group(1), Rule: "stale-reads", For: 20 * time.Second},
		"kill seed for 10s":                             {Kind: Kill, Nodes: []string{"seed"}, For: 10 * time.Second},
		"cut reset n2 reset":                            {Kind: Cut, Nodes: []string{"reset", "n2"}, Reset: true},
		"split for n2":                                  {Kind: Split, Sides: [2][]string{{"for"}, {"n2"}}},
		"kill n1 n2":                                    {Kind: Kill, Nodes: []string{"n1", "n2"}},
		"kill-all":                                      {Kind: KillAll, Nodes: []string{}},
	} {
		got, err := Parse(line)
		if got.Nodes == nil {
			got.Nodes = []string{}
		}
		if want.Nodes == nil {
			want.Nodes = []string{}
		}
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, %v, want %+v", line, got, err, want)
		}
	}
}

// What is wrong about a line, the error says.
func TestParseRefuses(t *testing.T) {
	for line, says := range map[string]string{
		"":                        "cut n1 n2",
		"explode n1":              "unknown fault",
		"cut":                     "1 to 2 nodes",
		"cut n1 n2 n3":            "1 to 2 nodes",
		"cut n1 n1":               "listed twice",
		"cut n1 n/2":              "invalid node name",
		"isolate-leader x":        "invalid group number",
		"halves n1":               "no node",
		"delay n1 n2":             "invalid duration",
		"delay":                   "too few arguments",
		"delay 10ms±20ms":         "must not exceed the delay",
		"delay -1s":               "invalid duration",
		"drop 0%":                 "invalid percentage",
		"drop 101%":               "invalid percentage",
		"drop 5":                  "invalid percentage",
		"bandwidth 0kb/s":         "invalid size",
		"clock n1 0s":             "must be nonzero",
		"cut n1 n2 every 1s":      "1 to 2 nodes",
		"cut n1 n2 for":           "needs a value",
		"cut n1 n2 for ever":      "invalid duration",
		"drop 1% seed x":          "seed x",
		"split n1,n2":             "two lists",
		"split n1,n2 n2":          "listed twice",
		"slow-fsync n1 n2 200ms":  "one node",
		"rule":                    "missing rule name",
		"lose-reply INKR":         "unknown Redis command",
		"lose-reply INCR visits":  "key visits",
		"lose-reply raftkv.fault": "cannot be injected",
		"lose-reply key":          "needs a value",
		"uncertain GET":           "not a write command",
		"delay-reply INCR":        "invalid duration",
		"hold":                    "missing message kind",
		"hold letters":            "unknown message kind",
		"discard votes n1":        "from NODE",
		"discard votes from":      "from NODE",
		"crash-at n1":             "unknown step",
		"stop-at elected group x": "invalid group number",
		"rule a=b":                "invalid rule name",
		"flip-log n1 breaking y":  "invalid group number",
		"slow-fsync n1 99999999h": "invalid duration",
	} {
		if f, err := Parse(line); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%q: %+v, %v, want %q", line, f, err, says)
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, k := range Kinds() {
		f.Add(k.Example + " for 10s seed 7")
	}
	f.Fuzz(func(t *testing.T, line string) {
		fault, err := Parse(line)
		if err != nil {
			return
		}
		// What nodes tell each other is what was ordered.
		text := fault.String()
		again, err := Parse(text)
		if err != nil || again.String() != text {
			t.Fatalf("%q is %q, and that is %q, %v", line, text, again, err)
		}
	})
}

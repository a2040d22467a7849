package scan

import (
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/filter"
	"raftkv/kv/logs/format"
	"raftkv/kv/logs/source"
)

// sampleLogs returns the lines of each file in logfilter's transcripts.
func sampleLogs(t *testing.T) map[string][]string {
	paths, _ := filepath.Glob("../../../cmd/logfilter/testdata/*.txt")
	logs := make(map[string][]string)
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		files, _, _ := strings.Cut(string(text), "$ logfilter")
		name := ""
		for line := range strings.Lines(files) {
			if strings.HasPrefix(line, "-- ") && strings.HasSuffix(line, " --\n") {
				name = filepath.Base(path) + " " + strings.Trim(line, "- \n")
			} else if name != "" {
				logs[name] = append(logs[name], line)
			}
		}
	}
	if len(logs) < 100 {
		t.Fatalf("there are only %d sample logs", len(logs))
	}
	return logs
}

// parsed collects the fields of events. It leaves out the day, which may come from the date of a file.
type parsed []string

func (p *parsed) Idle() bool { return true }

func (p *parsed) Event(e *event.Event) bool {
	clock := ""
	if e.HasTime {
		clock = time.Unix(0, e.Time).Format("15:04:05.000000")
	}
	*p = append(*p, fmt.Sprintln(clock, e.Node, e.Level, e.Topic, e.Group, e.Term, e.Continues, e.Msg))
	return true
}

// parse reads a file, or a pipe if o has one.
func parse(ctx context.Context, t *testing.T, path string, o Options, follow bool) (events parsed) {
	o.Filter = &filter.Filter{Since: math.MinInt64, Until: math.MaxInt64}
	streams := []source.Stream{{Path: path, Node: "file", Files: []string{path}, Piped: o.Stdin != nil}}
	if follow {
		find := func() ([]source.Stream, error) { return streams, nil }
		if _, err := Follow(ctx, Following{Options: o, Find: find, Poll: time.Second / 4, Halt: time.Hour}, &events); err != nil {
			t.Error(err)
		}
		return events
	}
	s := Start(ctx, streams, o)
	defer s.Close()
	for e := s.Logs()[0].Next(); e != nil; e = s.Logs()[0].Next() {
		events.Event(e)
	}
	return events
}

func overwrite(t *testing.T, path, text string) {
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// A log that arrives in random pieces is read like the finished file, from the line on with which its format is settled.
func TestGrowingLogsReadLikeFiles(t *testing.T) {
	path := filepath.Join(t.TempDir(), "app.log")
	for name, lines := range sampleLogs(t) {
		synctest.Test(t, func(t *testing.T) {
			text, random := strings.Join(lines, ""), rand.New(rand.NewPCG(uint64(len(name)), uint64(len(lines))))
			finished := func(n int) parsed {
				overwrite(t, path, strings.Join(lines[:n], ""))
				return parse(t.Context(), t, path, Options{}, false)
			}
			want, settled := finished(len(lines)), 0
			for n := len(lines) - 1; n > 0 && settled == 0 && !format.Native([]byte(text)); n-- {
				if got := finished(n); !slices.Equal(got, want[:len(got)]) {
					settled = len(got)
				}
			}
			for _, way := range []string{"batch", "pipe", "followed pipe", "followed file"} {
				ctx, stop := context.WithCancel(t.Context())
				in, out := io.Pipe()
				from, o, write := source.Stdin, Options{Stdin: in, Batch: way == "batch"}, func(s string) { io.WriteString(out, s) }
				if way == "followed file" {
					overwrite(t, path, "")
					from, o, write = path, Options{}, func(s string) { appendTo(t, path, s) }
				}
				result := make(chan parsed)
				go func() { result <- parse(ctx, t, from, o, strings.HasPrefix(way, "followed")) }()
				for rest := text; rest != ""; {
					n := min(len(rest), 1+random.IntN(2*len(text)/len(lines)))
					write(rest[:n])
					rest = rest[n:]
					time.Sleep(time.Duration(random.IntN(3)) * 700 * time.Millisecond)
				}
				out.Close()
				time.Sleep(time.Second)
				stop()
				got, skip := <-result, settled
				if o.Batch {
					skip = 0
				}
				if len(got) != len(want) || !slices.Equal(got[skip:], want[skip:]) {
					t.Errorf("%s as a %s, after line %d:\n%v\nwant\n%v", name, way, skip, got, want)
				}
			}
		})
	}
}

// The first lines of a lab do not show its format. They wait for the first election, but not for the end of the pipe.
func TestFirstLinesWaitBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in, out := io.Pipe()
		defer out.Close()
		s := Start(t.Context(), []source.Stream{{Path: source.Stdin, Files: []string{source.Stdin}, Piped: true}},
			Options{Stdin: in, Filter: &filter.Filter{Since: math.MinInt64, Until: math.MaxInt64}})
		defer s.Close()
		io.WriteString(out, "Test (3B): basic agreement ...\n")
		s.Logs()[0].Next()
		time.Sleep(time.Minute)
		began := time.Now()
		io.WriteString(out, "2025/03/04 10:00:00 [1] started\n")
		time.Sleep(400 * time.Millisecond)
		io.WriteString(out, "2025/03/04 10:00:00 [2] became candidate\n")
		if e := s.Logs()[0].Next(); e.Node != "S1" || time.Since(began) > time.Second {
			t.Errorf("the first line is of %q, and came after %v", e.Node, time.Since(began))
		}
	})
}

func TestFollowEncodedFilesThatGrowAndAreOverwritten(t *testing.T) {
	for name, encode := range map[string]func(string) string{
		"plain":  func(s string) string { return s },
		"UTF-16": func(s string) string { return "\xff\xfe" + strings.Join(strings.Split(s, ""), "\x00") + "\x00" },
		"gzip": func(s string) string {
			var b strings.Builder
			z := gzip.NewWriter(&b)
			io.WriteString(z, s)
			z.Close()
			return b.String()
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				path := filepath.Join(t.TempDir(), "n1.log")
				overwrite(t, path, "")
				h := follow(t, path)
				for _, b := range []byte(encode("a\nb\n") + encode("c\n")) {
					appendTo(t, path, string([]byte{b}))
					time.Sleep(5 * time.Millisecond)
				}
				want := "a b c"
				for _, line := range []string{"d", "e", "a-longer-line-than-all-before"} {
					h.wait(t, want)
					synctest.Wait()
					overwrite(t, path, encode(line+"\n"))
					want += " " + line
				}
				h.wait(t, want)
			})
		})
	}
}

package scan

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/filter"
	"raftkv/kv/logs/format"
	"raftkv/kv/logs/source"
	"raftkv/kv/platform/logline"
)

func detect(sample []byte) *format.File { return format.Detect(sample, format.Options{}) }

// heard notes the events that Follow reports.
type heard struct {
	mu    sync.Mutex
	lines []string
	more  chan struct{} // has room for one, filled with each event
}

func (h *heard) Event(e *event.Event) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.lines = append(h.lines, string(e.Raw))
	select {
	case h.more <- struct{}{}:
	default:
	}
	return true
}

func (h *heard) Idle() bool { return true }

func (h *heard) text() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return strings.Join(h.lines, " ")
}

const patience = 30 * time.Second

// wait waits until what was heard is the text.
func (h *heard) wait(t *testing.T, text string) {
	t.Helper()
	h.until(t, text, func(heard string) bool { return heard == text })
}

// until waits until what was heard is what a function wants, which text describes.
func (h *heard) until(t *testing.T, text string, wanted func(heard string) bool) {
	t.Helper()
	for late := time.After(patience); !wanted(h.text()); {
		select {
		case <-h.more:
		case <-late:
			t.Fatalf("heard %q\nwant  %q", h.text(), text)
		}
	}
}

// follow starts to follow dir and ends at the end of the test.
func follow(t *testing.T, dir string) *heard {
	t.Helper()
	h := &heard{more: make(chan struct{}, 1)}
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() {
		_, err := Follow(ctx, Following{
			Options: Options{Filter: &filter.Filter{Since: -1 << 63, Until: 1<<63 - 1}, DetectionDelay: time.Millisecond},
			Find:    func() ([]source.Stream, error) { return source.Find([]string{dir}) },
			Poll:    time.Millisecond, Hold: 2 * time.Millisecond,
		}, h)
		done <- err
	}()
	t.Cleanup(func() {
		stop()
		if err := <-done; err != nil && !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
	})
	return h
}

func appendTo(t *testing.T, path, text string) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		t.Fatal(err)
	}
	_, err = f.WriteString(text)
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
}

func TestFollow(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "n1.log")
	appendTo(t, path+".1", "a\n")
	appendTo(t, path, "b\nc")
	h := follow(t, dir)
	h.wait(t, "a b") // c has no end yet
	appendTo(t, path, "c\n")
	h.wait(t, "a b cc")

	appendTo(t, filepath.Join(dir, "n2.log"), "new\n") // another log
	h.wait(t, "a b cc new")

	// Rotated twice at once, with a line each that was not read before, and one
	// without an end.
	appendTo(t, path, "d\ne")
	rename(t, path+".1", path+".3")
	rename(t, path, path+".2")
	appendTo(t, path+".1", "f\n")
	appendTo(t, path, "g\n")
	h.wait(t, "a b cc new d e f g")

	if err := os.Truncate(path, 0); err != nil {
		t.Fatal(err)
	}
	h.truncated(t, path)
	appendTo(t, path, "h\n")
	h.wait(t, "a b cc new d e f g h")
}

// TestFollowLastLine: a last line without an end, as a process leaves it that died, is shown once.
func TestFollowLastLine(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "n1.log")
	appendTo(t, path, "a\nb")
	for _, halt := range []time.Duration{time.Millisecond, time.Hour} {
		h := &heard{more: make(chan struct{}, 1)}
		ctx, stop := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() {
			_, err := Follow(ctx, Following{
				Options: Options{Filter: everything()}, Find: func() ([]source.Stream, error) { return source.Find([]string{dir}) },
				Poll: time.Millisecond, Hold: 2 * time.Millisecond, Halt: halt,
			}, h)
			done <- err
		}()
		if halt < time.Hour {
			h.wait(t, "a b")
			appendTo(t, path, "c\nd\ne")
			h.wait(t, "a b c d e")
		} else {
			h.wait(t, "a bc d") // the end of Follow ends e
		}
		stop()
		if err := <-done; err != nil {
			t.Error(err)
		}
		if got := h.text(); !strings.HasSuffix(got, "d e") {
			t.Errorf("at the end it has told %q", got)
		}
	}
}

// truncated waits until Follow must have seen that path is empty: until it has
// reported a line of another log that was written later.
func (h *heard) truncated(t *testing.T, path string) {
	t.Helper()
	before := h.text()
	other := filepath.Join(filepath.Dir(path), "n2.log")
	for i := range 3 { // a poll may have passed path before, so one line is not enough
		appendTo(t, other, fmt.Sprintf("x%d\n", i))
		h.wait(t, before+fmt.Sprint(" x0 x1 x2"[:3*(i+1)]))
	}
	h.mu.Lock()
	h.lines = strings.Fields(before)
	h.mu.Unlock()
}

func rename(t *testing.T, from, to string) {
	t.Helper()
	if err := os.Rename(from, to); err != nil {
		t.Fatal(err)
	}
}

// TestFollowRotation rotates while a writer writes as fast as it can: no line is
// lost, none comes twice.
func TestFollowRotation(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "n1.log")
	appendTo(t, path, "0\n")
	h := follow(t, dir)
	want := []string{"0"}
	h.wait(t, "0") // a folder that is listed while its files get other names may lack some
	for i := 1; i <= 200; i++ {
		if i%10 == 0 {
			for age := 40; age > 0; age-- {
				old := fmt.Sprintf("%s.%d", path, age)
				if _, err := os.Stat(old); err == nil {
					rename(t, old, fmt.Sprintf("%s.%d", path, age+1))
				}
			}
			rename(t, path, path+".1")
		}
		appendTo(t, path, fmt.Sprintln(i))
		want = append(want, fmt.Sprint(i))
	}
	h.wait(t, strings.Join(want, " "))
}

// Why a process ends is told as it does, and once, though its log is silent.
func TestFollowConsole(t *testing.T) {
	dir := t.TempDir()
	if err := os.MkdirAll(filepath.Join(dir, "n1", "log"), 0o755); err != nil {
		t.Fatal(err)
	}
	appendTo(t, filepath.Join(dir, "n1", "log", "node.jsonl"), `{"t":"2024-05-06T12:00:01Z","msg":"a"}`+"\n")
	console := filepath.Join(dir, "n1", "console.log")
	appendTo(t, console, "node n1 runs; log: n1\n")
	h := follow(t, dir)
	h.wait(t, `{"t":"2024-05-06T12:00:01Z","msg":"a"}`)
	hears := func(text string) {
		t.Helper()
		h.until(t, text, func(heard string) bool { return strings.Count(heard, text) == 1 })
	}
	appendTo(t, console, "panic: it is gone\n")
	hears(`"msg":"panic: it is gone","console":"` + console + `:2"`)
	appendTo(t, console, logline.ConsoleNext+"2024-05-06T12:00:05Z\nraftkv: again\n")
	hears(`"msg":"raftkv: again"`)
	hears("panic")
}

// TestFollowClockBehind: a node whose clock is behind, and that always has something to say, does not
// keep others' lines back.
func TestFollowClockBehind(t *testing.T) {
	dir := t.TempDir()
	late, right := filepath.Join(dir, "n1.log"), filepath.Join(dir, "n2.log")
	appendTo(t, late, "2024-05-06T11:00:00Z begin\n")
	appendTo(t, right, "2024-05-06T12:00:00Z begin\n")
	ctx, stop := context.WithTimeout(t.Context(), patience)
	defer stop()
	heard := 0
	if _, err := Follow(ctx, Following{
		Options: Options{Filter: everything()},
		Find:    func() ([]source.Stream, error) { return source.Find([]string{dir}) },
		Poll:    time.Millisecond, Hold: 50 * time.Millisecond,
	}, &talker{event: func(e *event.Event) bool {
		heard++
		if heard == 3 { // what was there already has been told
			appendTo(t, right, "2024-05-06T12:00:01Z right\n")
		}
		return !strings.HasSuffix(string(e.Raw), "right")
	}, idle: func() { appendTo(t, late, "2024-05-06T11:00:01Z late\n") }}); err != nil {
		t.Error(err)
	}
	if ctx.Err() != nil {
		t.Errorf("%d lines are heard, and none of them is that of the right clock", heard)
	}
}

// talker writes while it listens.
type talker struct {
	event func(*event.Event) bool
	idle  func()
}

func (l *talker) Event(e *event.Event) bool { return l.event(e) }

func (l *talker) Idle() bool {
	l.idle()
	return true
}

// TestFollowStops: Ctrl-C ends the search in what is there already, too.
func TestFollowStops(t *testing.T) {
	path := filepath.Join(t.TempDir(), "n1.log")
	const lines = 300_000
	appendTo(t, path, strings.Repeat("a line\n", lines))
	ctx, stop := context.WithCancel(t.Context())
	stop()
	none := filter.Cond{Keep: func(*event.Event) bool { return false }}
	read, err := Follow(ctx, Following{
		Options: Options{Filter: &filter.Filter{Since: -1 << 63, Until: 1<<63 - 1, Conds: []filter.Cond{none}}},
		Find:    func() ([]source.Stream, error) { return source.Find([]string{path}) },
	}, &heard{more: make(chan struct{}, 1)})
	if read == lines || err != nil {
		t.Errorf("it reads on to the end, %v", err)
	}
}

// TestFollowDays: a program may write into a file of each day, and into none without a date.
func TestFollowDays(t *testing.T) {
	dir := t.TempDir()
	day := func(n int) string { return filepath.Join(dir, fmt.Sprintf("app-2024-05-%02d.log", n)) }
	appendTo(t, day(5), "a\n")
	appendTo(t, day(6), "b\n")
	h := follow(t, dir)
	h.wait(t, "a b")
	appendTo(t, day(6), "c\n")
	h.wait(t, "a b c")
	appendTo(t, day(7), "d\n")
	h.wait(t, "a b c d")
	appendTo(t, day(7), "e\n")
	h.wait(t, "a b c d e")

	// It is another program, which gives its file a date when that is full.
	path := filepath.Join(dir, "app.log")
	appendTo(t, path, "f\n")
	h.wait(t, "a b c d e f")
	rename(t, path, day(8))
	h.truncated(t, path)
	appendTo(t, path, "g\n")
	h.wait(t, "a b c d e f g")
}

// TestFollowUnreadable: a file that cannot be read on keeps nobody from the others.
func TestFollowUnreadable(t *testing.T) {
	dir := t.TempDir()
	appendTo(t, filepath.Join(dir, "n1.log.1"), "a\n")
	if err := os.Mkdir(filepath.Join(dir, "n1.log"), 0o700); err != nil {
		t.Fatal(err)
	}
	appendTo(t, filepath.Join(dir, "n2.log"), "b\n")
	ctx, stop := context.WithTimeout(t.Context(), patience)
	defer stop()
	lines, err := Follow(ctx, Following{
		Options: Options{Filter: everything()},
		Find:    func() ([]source.Stream, error) { return source.Find([]string{dir}) },
		Poll:    time.Millisecond, Hold: 2 * time.Millisecond,
	}, &talker{event: func(e *event.Event) bool { return string(e.Raw) != "c" }, idle: func() { appendTo(t, filepath.Join(dir, "n2.log"), "c\n") }})
	if lines < 3 || err == nil || ctx.Err() != nil {
		t.Errorf("%d lines, %v", lines, err)
	}
}

// TestFollowRests: while nothing is written, looking for more costs next to nothing.
func TestFollowRests(t *testing.T) {
	path := filepath.Join(t.TempDir(), "n1.log")
	appendTo(t, path, "a\n")
	streams, err := source.Find([]string{path})
	if err != nil {
		t.Fatal(err)
	}
	tail := newTail(t.Context(), streams[0], &searcher{Options: Options{Filter: everything()}, size: maxChunk}, 0)
	defer tail.close()
	if e := tail.Next(); e == nil {
		t.Fatal("there is no event")
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range 100 {
		if e := tail.Next(); e != nil {
			t.Fatalf("it finds %q", e.Raw)
		}
	}
	runtime.ReadMemStats(&after)
	if took := after.TotalAlloc - before.TotalAlloc; took > maxChunk {
		t.Errorf("100 looks at a file that does not grow take %d bytes", took)
	}
}

// TestFollowLink: a link may lead to the file of the day, which is read once.
func TestFollowLink(t *testing.T) {
	dir := t.TempDir()
	link := filepath.Join(dir, "app.log")
	begin := func(day, text string) {
		t.Helper()
		appendTo(t, filepath.Join(dir, day), text)
		if err := os.Symlink(day, link+".new"); err != nil {
			t.Fatal(err)
		}
		rename(t, link+".new", link)
	}
	appendTo(t, filepath.Join(dir, "app-2024-05-05.log"), "a\n")
	begin("app-2024-05-06.log", "b\n")
	h := follow(t, dir)
	h.wait(t, "a b")
	appendTo(t, link, "c\n")
	h.wait(t, "a b c")
	begin("app-2024-05-07.log", "d\n")
	h.wait(t, "a b c d")
	appendTo(t, link, "e\n")
	h.wait(t, "a b c d e")
}

// TestFollowUTF16: the file that is written to may be in UTF-16, as PowerShell writes it.
func TestFollowUTF16(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "n1.log")
	wide := func(text string) string { return strings.Join(strings.Split(text, ""), "\x00") + "\x00" }
	appendTo(t, path, "\xff\xfe"+wide("a\r\nb\r\n"))
	h := follow(t, dir)
	h.wait(t, "a b")
	appendTo(t, path, wide("c\r\n"))
	h.wait(t, "a b c")
	rename(t, path, path+".1")
	appendTo(t, path, "\xff\xfe"+wide("d\r\n"))
	h.wait(t, "a b c d")
}

// A shell creates a file before the program writes to it, so its encoding shows only later.
func TestFollowUTF16FromEmptyFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		path := filepath.Join(dir, "n1.log")
		appendTo(t, path, "")
		h := follow(t, dir)
		time.Sleep(time.Second)
		appendTo(t, path, "\xff\xfea\x00\r\x00\n\x00")
		h.wait(t, "a")
		appendTo(t, path, "b\x00\r\x00\n\x00")
		h.wait(t, "a b")
	})
}

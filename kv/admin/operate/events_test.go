package operate

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"raftkv/kv/platform/humanize"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// streamOf serves a stream of events that ends, and notes since when it was asked.
func streamOf(t *testing.T, asked *[]string, body string) string {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		*asked = append(*asked, r.URL.Query().Get("since"))
		fmt.Fprint(w, body)
	}))
	t.Cleanup(s.Close)
	return strings.TrimPrefix(s.URL, "http://")
}

// When a node ends, the next one goes on where it was, and nothing is told twice,
// even if another leader of the controller repeats it under a number of its own. At each
// beat the others are asked how far they are.
func TestEventsFollowAnotherNode(t *testing.T) {
	var first, second []string
	leads := func(seq int) string {
		return fmt.Sprintf("id: 4.%d\nevent: leader\ndata: {\"kind\":\"leader\",\"node\":\"n2\",\"group\":1,\"term\":3,\"seq\":%d,\"text\":\"n2 leads\"}\n\n", seq, seq)
	}
	a := streamOf(t, &first, "id: 4.7\n\n:\n\n"+leads(8))
	b := streamOf(t, &second, "id: 4.8\n\n"+leads(100)+"id: 5.100\nevent: x\ndata: {\"epoch\":5,\"text\":\"moved\",\"reason\":\"heat\"}\n\n")
	ctx, cancel := context.WithCancel(t.Context())
	var told []string
	reader := eventReader{at: "now", Target: &Target{Addrs: func() ([]string, error) { return []string{a, "127.0.0.1:1", b}, nil }}}
	err := reader.follow(ctx, func(e wire.Event) error {
		if told = append(told, e.String()); len(told) == 2 {
			cancel()
		}
		return nil
	})
	if err != nil || !slices.Equal(told, []string{"n2 leads", "moved: heat"}) {
		t.Errorf("told %q, %v", told, err)
	}
	if !slices.Equal(first, []string{"now"}) || !slices.Equal(second, []string{"now", "4.8"}) || reader.at != "5.100" {
		t.Errorf("asked since %q and %q, ended at %s", first, second, reader.at)
	}
}

// A node that is cut off goes on to show that it lives, and tells nothing: others do.
func TestEventsOfANodeThatIsCutOff(t *testing.T) {
	cutOff := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, "id: 4.7\n\n:\n\n:\n\n")
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	}))
	defer cutOff.Close()
	var asked []string
	other := streamOf(t, &asked, "id: 4.9\n\nid: 4.9\ndata: {\"kind\":\"leader\",\"node\":\"n2\",\"seq\":9,\"text\":\"n2 leads\"}\n\n")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	c := Target{Addrs: func() ([]string, error) { return []string{strings.TrimPrefix(cutOff.URL, "http://"), other}, nil }}
	told := ""
	err := c.Follow(ctx, "now", func(e wire.Event) error {
		told = e.String()
		cancel()
		return nil
	})
	if err != nil || told != "n2 leads" || asked[len(asked)-1] != "4.7" {
		t.Errorf("told %q, asked since %q: %v", told, asked, err)
	}
}

// Whoever gives a reason writes no lines of their own, and steers no terminal.
func TestEventsAreOneLineEach(t *testing.T) {
	line := EventLine(humanize.NewClock(time.Now()), wire.Event{Text: "slots move", Reason: "\x1b]0;x\a\nfake line"})
	if strings.ContainsAny(line, "\x1b\a\n") || !strings.Contains(line, `\nfake line`) {
		t.Errorf("%q", line)
	}
}

// Who is told may take longer than a node may be silent, as a pager does.
func TestEventsWaitForWhoIsTold(t *testing.T) {
	defer func(old time.Duration) { eventSilence = old }(eventSilence)
	eventSilence = 2 * time.Second // a busy machine may be silent for one
	var asked []string
	text := strings.Repeat("id: 4.8\nevent: x\ndata: {\"epoch\":5,\"text\":\""+strings.Repeat("x", 1000)+"\"}\n\n", 2000)
	reader := eventReader{at: "now", Target: &Target{}}
	told := 0
	err := reader.read(t.Context(), streamOf(t, &asked, text), false, func(wire.Event) error {
		if told++; told == 1 {
			<-time.After(eventSilence * 3 / 2)
		}
		return nil
	})
	if err != nil || told != 2000 {
		t.Errorf("told %d events, %v", told, err)
	}
}

// With --protect-status nodes ask for the password here, too. Whoever has not got it is told so,
// and does not wait for ever.
func TestEventsTakeThePassword(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password != "secret" {
			w.WriteHeader(http.StatusUnauthorized)
			fmt.Fprint(w, `{"error":"NOAUTH no"}`)
			return
		}
		fmt.Fprint(w, "id: 4.9\ndata: {\"text\":\"n2 leads\"}\n\n")
	}))
	defer node.Close()
	addrs := []string{strings.TrimPrefix(node.URL, "http://"), "127.0.0.1:1"} // nobody is at the second one
	c := Target{Password: "secret", Addrs: func() ([]string, error) { return addrs, nil }}
	told := 0
	tell := func(wire.Event) error { told++; return nil }
	if err := c.Events(t.Context(), "", tell); err != nil || told != 1 {
		t.Errorf("told %d events: %v", told, err)
	}
	c.Password = ""
	for name, read := range map[string]func(context.Context, string, func(wire.Event) error) error{"Events": c.Events, "Follow": c.Follow} {
		if err := read(t.Context(), "", tell); err == nil || !strings.Contains(err.Error(), "password is missing or wrong") {
			t.Errorf("%s without the password: %v", name, err)
		}
	}
}

// A node that hangs is not one whose question was canceled.
func TestEventsOfANodeThatHangs(t *testing.T) {
	defer func(old time.Duration) { eventSilence = old }(eventSilence)
	eventSilence = 50 * time.Millisecond
	node := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	defer node.Close()
	c := Target{Addrs: func() ([]string, error) { return []string{strings.TrimPrefix(node.URL, "http://")}, nil }, Command: func(...string) string { return "" }}
	if err := c.Events(t.Context(), "", nil); err == nil || !strings.Contains(err.Error(), "the node is hung") {
		t.Errorf("%v", err)
	}
}

// Slots that move are one line to somebody who types.
func TestBriefEvent(t *testing.T) {
	moves := func(from, to uint16) *wire.EventMigration {
		return wire.NewEventMigration(&shard.Migration{Epoch: 4, From: 1, To: 2, Slots: []shard.Range{{from, to}}})
	}
	for _, x := range []struct {
		e    wire.Event
		want string
	}{
		{wire.Event{Kind: "start-migration", Migration: moves(3701, 3701),
			Reason: "n1 has more load than n2: 1.30 and 0.70 of a node's share, and this is 20% of its own"},
			"slot 3701 moves from group 1 to group 2: n1 has more load than n2"},
		{wire.Event{Kind: "start-migration", Migration: moves(0, 9), Reason: "ordered by a person"},
			"slots 0-9 move from group 1 to group 2: ordered by a person"},
		{wire.Event{Kind: "let-lead", Text: "n1 is to lead group 1",
			Reason: "n3 has more load than n1: 3.0 times a node's share, and group 1 is 39% of that"},
			"n1 is to lead group 1: n3 has more load than n1"},
		{wire.Event{Kind: "finish-migration", Text: "migration 4 is done: slot 3701 from group 1 to group 2"}, ""},
		{wire.Event{Kind: wire.EventLeader, Text: "n1 leads group 1 in term 2"}, "n1 leads group 1 in term 2"},
	} {
		got := BriefEvent(humanize.NewClock(time.Now()), x.e)
		if got != x.want && !strings.HasSuffix(got, " "+x.want) || x.want == "" && got != "" {
			t.Errorf("%q, want %q", got, x.want)
		}
	}
}

package reports

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"raftkv/kv/replication/faultinject"
	"raftkv/kv/wire"
)

// FaultNews is what a node has to tell the controller's leader of faults that began
// or ended on it, until it has been heard: a node that is cut off tells it later.
// The zero value is ready.
type FaultNews struct {
	mu   sync.Mutex
	list []pendingFault
}

type pendingFault struct {
	event faultinject.Event
	at    time.Time
}

// mostFaultNews bounds what is kept for a controller that does not answer.
const mostFaultNews = 200

// Add notes what has begun or ended here.
func (f *FaultNews) Add(e faultinject.Event) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.list) == mostFaultNews {
		f.list = f.list[1:]
	}
	f.list = append(f.list, pendingFault{e, time.Now()})
}

// All returns what was not heard yet.
func (f *FaultNews) All() []faultinject.Event {
	f.mu.Lock()
	defer f.mu.Unlock()
	var events []faultinject.Event
	for _, p := range f.list {
		if age := time.Since(p.at); age > ReportInterval {
			p.event.Age = age
		}
		events = append(events, p.event)
	}
	return events
}

// Heard drops what has been told.
func (f *FaultNews) Heard(told []faultinject.Event) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, e := range told {
		e.Age = 0
		f.list = slices.DeleteFunc(f.list, func(p pendingFault) bool { return p.event == e })
	}
}

// faultsTold remembers which faults' begin and end the board has told: a fault on
// several nodes has one id, and a report may come twice.
type faultsTold map[string]bool

// mostFaultsTold bounds the memory of them.
const mostFaultsTold = 10_000

// first tells whether e is news.
func (f faultsTold) first(e faultinject.Event) bool {
	key := fmt.Sprint(e.ID, " ", e.Start)
	if f[key] {
		return false
	}
	if len(f) >= mostFaultsTold {
		clear(f)
	}
	f[key] = true
	return true
}

// HearFaults tells of the faults in a report.
func (b *Board) HearFaults(r Report) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, e := range r.Faults {
		if b.faults == nil || !b.faults.first(e) {
			continue
		}
		out := wire.Event{Kind: wire.EventFault, Node: r.Node, Text: fmt.Sprintf("fault %s begins: %s", e.ID, e.Fault)}
		if !e.Start {
			out.Text, out.Reason = fmt.Sprintf("fault %s ends: %s", e.ID, e.Fault), e.Reason
		}
		if e.Age > 0 {
			out.Time = time.Now().Add(-e.Age)
		}
		b.tell(b.term, out)
	}
}

package reports

import (
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv/platform/timing"
	"raftkv/kv/wire"
)

func TestInstallingLearnerIsNotStalled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(timing.Portable(), func(uint64, wire.Event) {})
		defer b.pulse.Close()
		b.Begin(1, new(Bulletin))
		b.Enter(Report{Node: "n1", Leads: map[uint32]uint64{1: 3}, Stalled: map[uint32][]string{1: {"n4.9"}}})
		want := func(count int, when string) {
			t.Helper()
			if got := b.Stalled()[1]; len(got) != count {
				t.Errorf("%s: stalled are %v", when, got)
			}
		}
		want(0, "before its first report")
		time.Sleep(installReportLifetime)
		want(1, "without any report")
		b.Enter(Report{Node: "n4", Installing: []uint32{2}})
		want(1, "while another group installs")
		b.Enter(Report{Node: "n4", Installing: []uint32{1}})
		want(0, "while it installs")
		time.Sleep(installReportLifetime)
		want(1, "after its node has fallen silent")
	})
}

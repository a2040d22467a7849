package controls

import "raftkv/kv/admin/summary"

// An experiment's load makes the balancer move slots, and the test clients' keys are among the hottest. When that load ends, the test
// clients are the only load, and would make a hot spot of the group that has gathered their keys. So they take new keys: at once, and
// while the balancer evens out the numbers of slots afterwards. They also do so when they start. At other times their keys
// stay, and their load follows a moved slot.

// balancerQuietTime is longer than the balancer leaves slots alone after a move.
const balancerQuietTime = 45_000 // ms

// spreading says when the test clients' keys are spread over the groups.
type spreading struct {
	due     bool  // in the next scene in which the cluster is settled
	untilMS int64 // and in each later one until then; 0: only once
}

// spreadTraffic spreads the test clients' keys if that is due. The caller must hold mu.
func (s *Panel) spreadTraffic(now *summary.Scene) {
	if !s.spreading.due || s.experiment != nil && s.experiment.endedMS == 0 {
		return
	}
	settled := notSettled(now) == ""
	if s.spreading.untilMS > 0 && (!settled || len(now.RecentMoves) > 0) {
		s.spreading.untilMS = now.AtMS + balancerQuietTime
	}
	if !settled {
		return
	}
	if s.traffic != nil {
		s.traffic.Spread(now.Status.Groups)
	}
	if now.AtMS > s.spreading.untilMS {
		s.spreading = spreading{}
	}
}

package demo

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"raftkv/kv"
	"raftkv/kv/admin/operate"
	"raftkv/kv/admin/summary"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/replication/faultinject"
)

// leader returns a group's leader.
func (s *runner) leader(group uint32) (string, error) {
	now, _ := s.scene()
	if leader := now.Leader(group); leader != "" {
		return leader, nil
	}
	return "", fmt.Errorf("group %d has no leader", group)
}

// injectFault begins a fault that stays until it is healed.
func (s *runner) injectFault(ctx context.Context, line string) error {
	f, err := faultinject.Parse(line)
	if err == nil {
		_, err = s.Cluster.InjectFault(ctx, f, false)
	}
	return err
}

// heal undoes all faults.
func (s *runner) heal(ctx context.Context) error {
	_, err := s.Cluster.Heal(ctx, "")
	return err
}

// checkerResult says what the checker has seen, or that it has seen something wrong.
func (s *runner) checkerResult() (string, error) {
	now, _ := s.scene()
	if w := now.Traffic.LastViolation; w != nil {
		return "", fmt.Errorf("%s %s", w.Text, w.Detail)
	}
	if now.Traffic.LostJobs > 0 {
		return "", fmt.Errorf("data loss detected: %s missing from the test queue", humanize.Count(int(now.Traffic.LostJobs), "job"))
	}
	return fmt.Sprintf("%s replies checked so far, all correct.", humanize.Comma(int(now.Traffic.Answers))), nil
}

// verifyTime is how long the test clients get to read all their keys.
const verifyTime = 5 * time.Second

// verifiedResult is checkerResult, and adds that a failure at fromMS has lost nothing if the test clients verify that. They may be
// switched off on the page.
func (s *runner) verifiedResult(ctx context.Context, fromMS int64) (string, error) {
	err := s.await(ctx, verifyTime, "the test clients", func(now *summary.Scene) bool { return now.VerifiedSince(fromMS) })
	if err == nil {
		s.reportResult("The clients have read all their keys again: nothing was lost.")
	}
	return s.checkerResult()
}

func leaderDies(ctx context.Context, s *runner) (string, error) {
	leader, err := s.leader(1)
	if err != nil {
		return "", err
	}
	begun := time.Now().UnixMilli()
	if err := s.injectFault(ctx, "kill "+leader); err != nil {
		return "", err
	}
	var gap summary.Gap
	var heir string
	err = s.await(ctx, 15*time.Second, "a new leader", func(now *summary.Scene) bool {
		for _, g := range now.Gaps {
			if g.Group == 1 && g.ToMS > begun {
				gap = g
			}
		}
		heir = now.Leader(1)
		return gap.Outage != "" && heir != "" && heir != leader
	})
	if err != nil {
		return "", err
	}
	s.reportResult("%s killed . . . %s without a leader . . . %s leads", leader, gap.Outage, heir)
	return s.verifiedResult(ctx, begun)
}

// doOnNode sends a command to one node and follows no redirect.
func (s *runner) doOnNode(node string, words ...string) (kv.Reply, error) {
	now, _ := s.scene()
	n := now.Node(node)
	if n == nil {
		return kv.Reply{}, fmt.Errorf("unknown node %s", node)
	}
	conn, err := s.Cluster.Web.Redis(s.Cluster.Password).Dial(n.Redis)
	if err != nil {
		return kv.Reply{}, err
	}
	defer conn.Close()
	return conn.Do(10*time.Second, words)
}

const demoKey = "demo:colour"

// set writes a key wherever its leader is, for as long as that takes.
func (s *runner) set(ctx context.Context, value string) (leader string, err error) {
	err = operate.Await(ctx, 15*time.Second, "a write", func(context.Context) (bool, error) {
		now, _ := s.scene()
		for _, n := range now.Nodes {
			if r, err := s.doOnNode(n.ID, "SET", demoKey, value); err == nil && r.Kind != kv.Error {
				leader = n.ID
				return true, nil
			}
		}
		return false, fmt.Errorf("cannot write the demo key %q: SET failed on every node", demoKey)
	})
	return leader, err
}

func leaderCutOff(ctx context.Context, s *runner) (string, error) {
	old, err := s.set(ctx, "blue")
	if err != nil {
		return "", err
	}
	if err := s.injectFault(ctx, "isolate "+old); err != nil {
		return "", err
	}
	heir, err := s.set(ctx, "green")
	if err != nil {
		return "", err
	}
	reply, err := s.doOnNode(old, "GET", demoKey)
	told := string(reply.Str)
	s.reportResult("%s is cut off. A client sets the colour from blue to green; %s accepts the write.", old, heir)
	switch {
	case err != nil:
		told = err.Error()
	case reply.Kind != kv.Error:
		return "", fmt.Errorf("expected isolated node %s to reject the read, but got the reply %q", old, told)
	}
	s.reportResult("Asked for the colour, %s says: %s", old, told)
	return s.checkerResult()
}

// refusal returns why a node that is alone does not do what it is asked for. It may send clients
// to a dead leader at first.
func (s *runner) refusal(ctx context.Context, node string, words []string) (told string, err error) {
	err = operate.Await(ctx, settleTime, "a refusal", func(context.Context) (bool, error) {
		reply, err := s.doOnNode(node, words...)
		if err == nil && reply.Kind != kv.Error {
			return true, fmt.Errorf("node %s has no quorum and should have rejected %s, but replied %q", node, words[0], reply.Str)
		}
		if told = string(reply.Str); err == nil && strings.HasPrefix(told, "MOVED") {
			err = fmt.Errorf("expected node %s to reject %s without a quorum, but got a redirect: %s", node, words[0], told)
		}
		return err == nil, err
	})
	return told, err
}

func noMajority(ctx context.Context, s *runner) (string, error) {
	now, _ := s.scene()
	if len(now.Nodes) < 3 {
		return "", errors.New("this chapter of the demo needs three nodes")
	}
	// Its leader is left: another node would go on naming the dead one.
	left, err := s.set(ctx, "red")
	if err != nil {
		return "", err
	}
	var away []string
	for _, n := range now.Nodes {
		if n.ID != left {
			away = append(away, n.ID)
		}
	}
	killed := time.Now().UnixMilli()
	if err := s.injectFault(ctx, "kill "+strings.Join(away, " ")); err != nil {
		return "", err
	}
	stuck := func(now *summary.Scene) bool { return now.Headline.Severity == summary.Critical }
	if err := s.await(ctx, settleTime, "the one that is left to notice", stuck); err != nil {
		return "", err
	}
	for _, words := range [][]string{{"GET", demoKey}, {"SET", demoKey, "black"}} {
		told, err := s.refusal(ctx, left, words)
		if err != nil {
			return "", err
		}
		s.reportResult("%s to %s: %s", words[0], left, told)
	}
	if _, err := s.pause(ctx, "[Enter starts the other two]"); err != nil {
		return "", err
	}
	begun := time.Now()
	if err := s.heal(ctx); err != nil {
		return "", err
	}
	if err := s.await(ctx, settleTime, "a leader of each group", allGroupsHaveLeaders); err != nil {
		return "", err
	}
	s.reportResult("We start the other two. After %.1f s all keys are available again.", time.Since(begun).Seconds())
	return s.verifiedResult(ctx, killed)
}

func nodeReturns(ctx context.Context, s *runner) (string, error) {
	now, _ := s.scene()
	away := now.Nodes[len(now.Nodes)-1].ID
	if err := s.injectFault(ctx, "kill "+away); err != nil {
		return "", err
	}
	gone := func(now *summary.Scene) bool {
		n := now.Node(away)
		return allGroupsHaveLeaders(now) && n != nil && n.State == summary.Dead
	}
	err := s.await(ctx, settleTime, "the other nodes to take over", gone)
	if err == nil {
		err = s.write(ctx, 2*time.Second)
	}
	if err != nil {
		return "", err
	}
	var lacks uint64
	err = s.await(ctx, settleTime, "the other nodes to take over", func(now *summary.Scene) bool {
		lacks = 0
		for _, g := range now.Groups {
			for _, r := range g.Replicas {
				if r.Node == away {
					lacks += r.Behind
				}
			}
		}
		return lacks > 0
	})
	if err != nil {
		return "", err
	}
	begun := time.Now()
	if err := s.heal(ctx); err != nil {
		return "", err
	}
	err = s.await(ctx, settleTime, away+" to catch up", func(now *summary.Scene) bool {
		n := now.Node(away)
		return n != nil && n.State == summary.Up && !n.CatchingUp
	})
	if err != nil {
		return "", err
	}
	s.reportResult("%s was %s entries behind and caught up in %.1f s.", away, humanize.Comma(int(lacks)),
		time.Since(begun).Seconds())
	return s.checkerResult()
}

package controls

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"raftkv/kv"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/admin/slowmotion"
	"raftkv/kv/admin/summary"
	"raftkv/kv/client"
	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/command"
	"raftkv/kv/ui/console"
	"raftkv/kv/wire"
	"raftkv/shard"
)

const (
	// traceFlushDelay is the time within which nodes have written all lines about a moment.
	traceFlushDelay = 300 * time.Millisecond
	// gapTolerance is how far the end of a gap may shift as more reports arrive.
	gapTolerance = 300 // ms
	// maxFilms bounds what is kept for a recorded run.
	maxFilms = 40
	// maxFilmLength is more than anybody watches.
	maxFilmLength = 20 * time.Second
	filmTimeout   = 3 * time.Second
)

// Film shows how a group got another leader, in the gap that ended at a time.
func (s *Panel) Film(ctx context.Context, group uint32, toMS int64) (slowmotion.Film, error) {
	now := s.currentScene()
	at := slices.IndexFunc(now.Gaps, func(g summary.Gap) bool { return isGap(&g, group, toMS) })
	if at < 0 {
		return slowmotion.Film{}, kv.ReplyError("ERR that gap is not over, or forgotten already")
	}
	g := now.Gaps[at]
	s.mu.Lock()
	for _, f := range s.films {
		if f.gap.Group == group && isGap(&f.gap, group, g.ToMS) {
			s.mu.Unlock()
			return f.Film, nil
		}
	}
	s.mu.Unlock()
	timing.Pause(ctx, traceFlushDelay-time.Since(time.UnixMilli(g.ToMS)))
	to := min(g.ToMS, g.FromMS+maxFilmLength.Milliseconds())
	lines := s.fetchTraceLines(ctx, &now, group, time.UnixMilli(g.FromMS).Add(-slowmotion.MarginBefore), time.UnixMilli(to).Add(slowmotion.MarginAfter))
	film, err := slowmotion.Election(group, voters(&now, group), g.PreviousLeader, g.FromMS, to, lines)
	if err == nil {
		s.storeFilm(storedFilm{film, g})
	}
	return film, err
}

// voters lists the nodes that vote in a group.
func voters(s *summary.Scene, group uint32) (nodes []string) {
	for _, g := range s.Groups {
		for _, r := range g.Replicas {
			if g.ID == group && r.Role != wire.RoleLearner {
				nodes = append(nodes, r.Node)
			}
		}
	}
	return nodes
}

func isGap(g *summary.Gap, group uint32, toMS int64) bool {
	return g.Group == group && g.ToMS > 0 && g.ToMS > toMS-gapTolerance && g.ToMS < toMS+gapTolerance
}

// storedFilm is a film, and the gap that it is about, if it is about one.
type storedFilm struct {
	slowmotion.Film
	gap summary.Gap
}

func (s *Panel) storeFilm(f storedFilm) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.films = append(s.films, f); len(s.films) > maxFilms {
		s.films = slices.Delete(s.films, 0, len(s.films)-maxFilms)
	}
	s.filmCount++
}

// filmsSince returns what was filmed since a count, and the count now.
func (s *Panel) filmsSince(n int) ([]slowmotion.Film, int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out []slowmotion.Film
	for _, f := range s.films[max(0, len(s.films)-(s.filmCount-n)):] {
		out = append(out, f.Film)
	}
	return out, s.filmCount
}

// filmGaps films the gaps of a scene that are over and were not tried yet, for a recorded run.
func (s *Panel) filmGaps(now *summary.Scene, tried map[int64]bool) {
	for _, g := range now.Gaps {
		if over := now.AtMS - g.ToMS; !g.ClientsAffected || g.ToMS == 0 || over < 1000 || over > 5000 || tried[g.ToMS/1000*100+int64(g.Group)] {
			continue
		}
		tried[g.ToMS/1000*100+int64(g.Group)] = true
		s.inBackground(func() {
			ctx, cancel := context.WithTimeout(s.lifetime, filmTimeout)
			defer cancel()
			_, _ = s.Film(ctx, g.Group, g.ToMS) // a run without it is a run, too
		})
	}
}

// fetchTraceLines fetches all nodes' lines about a group. Nodes that do not answer are skipped.
func (s *Panel) fetchTraceLines(ctx context.Context, now *summary.Scene, group uint32, from, to time.Time) []wire.Lines {
	path := fmt.Sprintf("/v1/trace/%d?from=%d&to=%d", group, from.UnixMilli(), to.UnixMilli())
	ctx, cancel := context.WithTimeout(ctx, filmTimeout)
	defer cancel()
	out := make([]wire.Lines, len(now.Nodes))
	var asking sync.WaitGroup
	for i, n := range now.Nodes {
		asking.Go(func() {
			if s.question(n.HTTP, path).Into(ctx, &out[i]) != nil {
				out[i] = wire.Lines{}
			}
		})
	}
	asking.Wait()
	return slices.DeleteFunc(out, func(l wire.Lines) bool { return len(l.Lines) == 0 })
}

func (s *Panel) question(addr, path string) nodeclient.Question {
	return nodeclient.Question{Addr: addr, Path: path, Password: s.opts.Cluster.Password, Web: s.opts.Cluster.Web}
}

// Write executes a write command, and returns the film of its replication.
func (s *Panel) Write(ctx context.Context, line string) (string, slowmotion.Film, error) {
	words, err := console.Split(line)
	if err != nil {
		return "", slowmotion.Film{}, kv.ReplyError("ERR " + err.Error())
	}
	group, key, err := writtenKey(words, s.watcher.Load().Owners)
	if err != nil {
		return "", slowmotion.Film{}, err
	}
	now := s.currentScene()
	if text, film, answered, err := s.writeWithoutLeader(ctx, &now, group, words); answered {
		if film.Title = line; err == nil {
			s.storeFilm(storedFilm{Film: film})
		}
		return text, film, err
	}
	began := time.Now()
	text, err := s.Command(ctx, line)
	ended := time.Now()
	if err != nil {
		return text, slowmotion.Film{}, err
	}
	if _, reply, failed := strings.Cut("\n"+text, "\n(error) "); failed { // a film would show it as stored
		return text, slowmotion.Film{}, kv.ReplyError(reply)
	}
	timing.Pause(ctx, traceFlushDelay)
	film, err := slowmotion.Write(group, voters(&now, group), key, s.fetchTraceLines(ctx, &now, group, began.Add(-traceFlushDelay), ended.Add(traceFlushDelay)))
	if err == nil {
		if spansSlots(words) && len(now.Groups) > 1 {
			at := slices.IndexFunc(film.Annotations, func(a slowmotion.Annotation) bool { return a.Kind == slowmotion.Answered })
			film.Annotations[at].Text = "This entry is applied. With keys in other groups, the reply also waits for their entries"
		}
		film.Title = line
		s.storeFilm(storedFilm{Film: film})
	}
	return text, film, err
}

// spansSlots reports whether a known command has keys of several slots.
func spansSlots(words []string) bool {
	args := make([][]byte, len(words))
	for i, word := range words {
		args[i] = []byte(word)
	}
	return command.Parse(args).Slot&shard.Several != 0
}

// refusalFilmTime is how long after a refused write the traces are searched for attempts to elect a leader.
const refusalFilmTime = time.Second

// writeWithoutLeader sends a write once to a replica of a group that has lost its majority, and films the refusal. The
// console would retry until its timeout. answered is false if the write was not executed and should take the usual way.
func (s *Panel) writeWithoutLeader(ctx context.Context, now *summary.Scene, group uint32, words []string) (
	text string, film slowmotion.Film, answered bool, err error,
) {
	all := voters(now, group)
	up := slices.DeleteFunc(slices.Clone(all), func(id string) bool { return now.Node(id) == nil || now.Node(id).State != summary.Up })
	if now.Leader(group) != "" || 2*len(up) > len(all) {
		return "", film, false, nil
	}
	at := slices.IndexFunc(now.Nodes, func(n summary.Node) bool {
		return slices.Contains(all, n.ID) && (n.State == summary.Up || n.State == summary.CutOff)
	})
	if at < 0 {
		return "", film, true, kv.ReplyError(fmt.Sprintf("CLUSTERDOWN no node with a copy of group %d answers", group))
	}
	node := now.Nodes[at]
	conn, err := s.opts.Cluster.Web.Redis(s.opts.Cluster.Password).Dial(node.Redis)
	if err != nil {
		return "", film, false, nil
	}
	defer conn.Close()
	asked := time.Now()
	reply, err := conn.Do(client.DefaultTimeout, words)
	replied := time.Now()
	text = console.Format(reply, false)
	outcome, moved := nodeclient.OutcomeOf(reply, err)
	refusal := string(reply.Str)
	if moved != "" { // without a majority, a node's routes are not updated either
		refusal += fmt.Sprintf(" (that is %s, the last leader that it knows of)", cmp.Or(s.nameOf(moved), moved))
	}
	switch latest := s.currentScene(); {
	case moved != "" && latest.Leader(group) != "":
		return "", film, false, nil
	case err != nil:
		return "", film, true, kv.ReplyError(fmt.Sprintf("UNCERTAIN %s has not answered: %v", node.ID, err))
	case outcome != nodeclient.Refused:
		return text, film, true, kv.ReplyError("ERR the group found a leader meanwhile, and the reply was " + text)
	}
	end := asked.Add(max(refusalFilmTime, replied.Sub(asked)+slowmotion.MarginAfter))
	timing.Pause(ctx, time.Until(end)+traceFlushDelay)
	lines := s.fetchTraceLines(ctx, now, group, asked, end)
	return text, slowmotion.Refused(group, all, node.ID, refusal, asked, replied, end, lines), true, nil
}

// writtenKey returns the first key that a command writes, and the group that serves it.
func writtenKey(words []string, owners []summary.Owner) (group uint32, key string, err error) {
	var args [][]byte
	for _, word := range words {
		args = append(args, []byte(word))
	}
	line := strings.Join(words, " ")
	if len(args) == 0 {
		return 0, "", kv.ReplyError("ERR type a command that writes, such as SET greeting hello")
	}
	spec := command.Lookup(args[0])
	if spec == nil || !spec.Write() || spec.Arity > 0 && len(args) != spec.Arity || len(args) < -spec.Arity {
		return 0, "", kv.ReplyError("ERR " + line + " is not a complete write command: try SET greeting hello")
	}
	keys := spec.AppendKeys(nil, args)
	if len(keys) == 0 {
		return 0, "", kv.ReplyError("ERR " + line + " writes no key: try SET greeting hello")
	}
	slot := shard.Slot(keys[0])
	for _, o := range owners {
		if o.From <= slot && slot <= o.To {
			return o.Group, string(keys[0]), nil
		}
	}
	return 0, "", kv.ReplyError("CLUSTERDOWN no group serves this key now")
}

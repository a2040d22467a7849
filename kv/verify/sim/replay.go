package sim

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"raftkv/kv/admin/summary"
	"raftkv/kv/platform/sanitize"
	"raftkv/kv/verify/check"
	"raftkv/kv/verify/history"
	"raftkv/kv/verify/scenario"
	"raftkv/kv/verify/sim/recording"
)

// Build names the module as recordings do.
func (m *Module) Build() string { return m.build }

var errNoScene = errors.New("nothing to replay: the recording ends before the cluster finishes starting")

// replay executes a run of the playground. Its verdict is that of the page's test clients, or of its scenario.
func (m *Module) replay(ctx context.Context, s *scenario.Scenario) (*ScenarioRun, error) {
	r := *s.Recording
	r.Seed = s.Seed
	var newest []byte
	session := recording.Start(m, r, func(output []byte) {
		if scene, ok := bytes.CutPrefix(output, []byte(recording.OutputStream+"\ndata: ")); ok {
			newest = scene
		}
	})
	defer session.World.Close()
	var err error
	for at := time.Duration(0); at < r.End && err == nil && ctx.Err() == nil; {
		at = min(at+100*time.Millisecond, r.End)
		_, err = session.Run(at, nil)
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	var found []check.Problem
	var scene summary.Scene
	if newest == nil { // as with a mistake in its scenario, which says nothing about the cluster
		return nil, fmt.Errorf("%s: %s", sanitize.Line(s.Name), sanitize.Line(cmp.Or(err, errNoScene).Error()))
	}
	if err == nil {
		err = json.Unmarshal(newest, &scene)
	}
	if err != nil {
		found = append(found, problem(RunEnds, "%v", err))
	}
	found = append(found, judgeNodes(session.World)...)
	if wrong := scene.Traffic.LastViolation; wrong != nil {
		found = append(found, problem("test clients", "%s", wrong.Text))
	}
	result := &scenario.Aborted(s).Result
	result.Simulated, result.Hash, result.Took, result.Operations = true, session.History(), r.End.Seconds(), int(scene.Traffic.Answers)
	if played := scene.Scenario; played != nil {
		result.Operations = played.Operations
		if played.Verdict == string(history.Violated) {
			found = append(found, problem("scenario", "%s", played.Explanation))
		} else if played.Verdict != string(history.Correct) {
			result.Undecided = append(result.Undecided, cmp.Or(played.Explanation, "the run ends before its scenario does"))
		}
	}
	if r.Build == m.build && r.Seed == s.Recording.Seed && r.History != "" && r.History != result.Hash {
		result.Undecided = append(result.Undecided, fmt.Sprint("the file was edited, or does not repeat: its history was ", r.History))
	}
	switch result.Problems, result.Verdict = append(result.Problems, found...), history.Correct; {
	case len(result.Problems) > 0:
		result.Verdict = history.Violated
	case len(result.Undecided) > 0:
		result.Verdict = history.Undecided
	}
	files := logs(session.World)
	return &ScenarioRun{Result: result, Save: func(dir string) error { return saveFiles(dir, files) }}, nil
}

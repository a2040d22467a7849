package controls

import (
	"context"
	"encoding/json"
	"io"
	"sync"

	"raftkv/kv/admin/slowmotion"
	"raftkv/kv/admin/summary"
	"raftkv/kv/ui/page"
)

const (
	// frameInterval is how much time lies between two recorded scenes.
	frameInterval = 500 // ms
	// maxFrames are ten minutes of them.
	maxFrames = 1200
)

// Recorder keeps the scenes of a run, so that it can be watched again. Its methods may be called
// from any goroutine; the zero value is ready.
type Recorder struct {
	mu     sync.Mutex
	frames [][]byte
	last   int64 // when the newest one was
	steps  []summary.Step
	events []summary.Event
	films  []slowmotion.Film
}

// recordedScene is a scene of a run: what was filmed meanwhile comes with it.
type recordedScene struct {
	summary.Scene
	Films []slowmotion.Film `json:"films,omitempty"`
}

// AddScene records the next scene.
func (r *Recorder) AddScene(now *summary.Scene) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.steps, r.events = append(r.steps, now.Steps...), append(r.events, now.Events...)
	if now.AtMS-r.last < frameInterval {
		return nil
	}
	kept := recordedScene{*now, r.films}
	kept.Steps, kept.Events, kept.Buttons = r.steps, r.events, []summary.Button{}
	text, err := json.Marshal(&kept)
	if err != nil {
		return err
	}
	if len(r.frames) == maxFrames {
		r.frames = append([][]byte{}, r.frames[maxFrames/10:]...)
	}
	r.frames, r.last = append(r.frames, text), now.AtMS
	r.steps, r.events, r.films = nil, nil, nil
	return nil
}

// AddFilms records films.
func (r *Recorder) AddFilms(films []slowmotion.Film) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.films = append(r.films, films...)
}

// Write writes the run as a page that needs no server.
func (r *Recorder) Write(w io.Writer) error {
	r.mu.Lock()
	frames := r.frames
	r.mu.Unlock()
	return page.WriteReport(w, frames)
}

// Record lets a recorder see all that happens until ctx ends, and films each gap.
func (s *Panel) Record(ctx context.Context, r *Recorder) error {
	tried := make(map[int64]bool)
	_, shot := s.filmsSince(0)
	return s.watcher.Follow(ctx, func(now *summary.Scene) error {
		s.filmGaps(now, tried)
		var films []slowmotion.Film
		films, shot = s.filmsSince(shot)
		r.AddFilms(films)
		return r.AddScene(now)
	})
}

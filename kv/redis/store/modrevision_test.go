package store

import "testing"

// What is read as missing may be so again, but who has seen it between learns of that. Other keys of the slot do
// not matter.
func TestModRevisionOfMissingKeys(t *testing.T) {
	s := New()
	s.Advance(1000, 1)
	s.TrackDeletions()
	a, b := []byte("{x}a"), []byte("{x}b")
	mark, gone := s.ModRevision(a), s.DeleteRevision(a)
	index := uint64(1)
	next := func(clock int64) {
		index++
		s.Advance(clock, index)
	}
	next(1000)
	s.Set(b, nil, 0)
	next(1000)
	s.Delete(b)
	if s.ModRevision(a) != mark || s.DeleteRevision(a) != gone {
		t.Error("the deletion of another key is taken for its own")
	}
	next(1000)
	s.Set(a, nil, 2000)
	if s.ModRevision(a) == mark || s.DeleteRevision(a) == gone {
		t.Error("it is there, and nobody learns of it")
	}
	s.clock = 2000 // it is due, and not removed
	due := s.DeleteRevision(a)
	if s.ModRevision(a) != mark || due == gone {
		t.Error("it has come and gone, and nobody learns of it")
	}
	if next(2000); s.DeleteRevision(a) != due {
		t.Error("that it is removed is taken for another change")
	}
	s.Set(b, nil, 0)
	watched := s.DeleteMark(a)
	next(2000)
	if s.Clear(); s.CreatedSince(a, watched) {
		t.Error("the flush of older keys is taken for a change")
	}
	s.Set(a, nil, 0)
	s.Clear()
	if s.ModRevision(a) != mark || !s.CreatedSince(a, watched) {
		t.Error("nobody learns that all keys have gone")
	}
}

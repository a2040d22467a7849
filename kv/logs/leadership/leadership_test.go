package leadership

import (
	"slices"
	"testing"
)

func TestResolve(t *testing.T) {
	stall := Period{Moment{300, 320}, 900}
	for name, c := range map[string]struct {
		evidence      []Moment
		stalls        []Period
		end           Moment
		interruptions []Period
	}{
		"it leads":                        {[]Moment{After(500)}, nil, After(500), nil},
		"it loses its majority":           {[]Moment{Reported(400, 650, false), Before(800)}, nil, At(400), nil},
		"it hands over":                   {[]Moment{Reported(400, 490, true), Before(495)}, nil, At(490), nil},
		"it runs on without a majority":   {[]Moment{After(600), Unheard([]int64{410, 400}, 2)}, nil, At(410), nil},
		"one follower proves nothing":     {[]Moment{Unheard([]int64{400}, 2), Before(800)}, nil, Before(800), nil},
		"a late follower is not needed":   {[]Moment{Unheard([]int64{790, 400, 410, 405}, 3)}, nil, Before(410), nil},
		"it leads on after a stall":       {nil, []Period{stall}, Before(Never), []Period{stall}},
		"it steps down when it wakes up":  {[]Moment{At(905)}, []Period{stall}, stall.Begin, nil},
		"its contact precedes the stall":  {[]Moment{At(290)}, []Period{stall}, At(290), nil},
		"its contact dates the stall":     {[]Moment{At(310)}, []Period{stall}, At(310), nil},
		"it stalled before its election":  {[]Moment{At(950)}, []Period{{At(10), 90}}, At(950), nil},
		"nobody heard it after it won it": {[]Moment{Unheard([]int64{50}, 1)}, nil, At(100), nil},
	} {
		end, interruptions := Term{Elected: 100, Evidence: c.evidence, Stalls: c.stalls}.Resolve(10)
		if end != c.end || !slices.Equal(interruptions, c.interruptions) {
			t.Errorf("%s: got %v and %v, want %v and %v", name, end, interruptions, c.end, c.interruptions)
		}
	}
}

func TestHandoverAfterAStallWithoutContact(t *testing.T) {
	stall := Period{Moment{300, 320}, 900}
	term := Term{Elected: 100, Contact: 290, Evidence: []Moment{Reported(290, 950, true)}, Stalls: []Period{stall}}
	if end, interruptions := term.Resolve(10); end != stall.Begin || interruptions != nil {
		t.Errorf("got %v and %v, want the stall as its end", end, interruptions)
	}
}

package demo

import (
	"strings"
	"testing"
)

// What the audience expects is compared with what happened.
func TestCompare(t *testing.T) {
	c := &chapter{choices: []string{"nothing", "a pause", "lost writes"}, correct: 1, explanation: "They vote."}
	for answer, want := range map[string]string{
		"b": "You said b, which is right. They vote.", "B)": "You said b, which is right. They vote.",
		"a": "You said a, but the answer is b. They vote.", "c": "You said c, but the answer is b. They vote.",
		"": "Answer: b. They vote.", "d": "Answer: b. They vote.", "a pause, I think": "Answer: b. They vote.", "é": "Answer: b. They vote.",
	} {
		if got := c.compare(answer); got != want {
			t.Errorf("%q: %q, want %q", answer, got, want)
		}
	}
	for _, c := range chapters {
		if c.correct >= len(c.choices) || strings.TrimSpace(c.explanation) == "" {
			t.Errorf("%s: no answer is right", c.title)
		}
	}
}

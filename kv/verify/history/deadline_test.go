package history

import (
	"fmt"
	"testing"
	"time"
)

// One SET that hangs for long, among many deadlines that are wide because clocks are
// wrong, is told at once; a run that lasts for hours meets it.
func TestManyDeadlinesAreJudgedSoon(t *testing.T) {
	var ops []Operation
	for i := range int64(60) {
		at, value := 100*i, fmt.Sprint(i)
		ops = append(ops, set(at, at+10, "x", value), expire(at, at+6000, value), get(at+20, at+30, "x", value))
	}
	ops = append(ops, set(105, 5955, "x", "hung"), expire(105, 12000, "hung"), get(5960, 5970, "x", "hung"))
	const soon = time.Minute // else it takes days
	if got := Worst(Judge(t.Context(), ops, nil, soon)); got != Correct {
		t.Errorf("judged %s", got)
	}
	ops = append(ops, get(5980, 5990, "x", "3"))
	if got := Worst(Judge(t.Context(), ops, nil, soon)); got != Violated {
		t.Errorf("with an answer that nothing explains it is judged %s", got)
	}
}

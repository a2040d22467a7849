package scenario

import (
	"slices"
	"strings"
)

// Caption returns a statement's comment with the current values of its variables. Others stay as they are written.
func (r *Runner) Caption(st *Statement) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return variablePattern.ReplaceAllStringFunc(st.Comment, func(reference string) string {
		if value, ok := r.variables[strings.Trim(reference, "${}")]; ok {
			return tail(value)
		}
		return reference
	})
}

// BeginsStep reports whether a viewer waits before a statement: before each one with a comment, or before all if none has one.
func (s *Scenario) BeginsStep(st *Statement) bool {
	return st.Comment != "" || !slices.ContainsFunc(s.Statements, func(st Statement) bool { return st.Comment != "" })
}

// Hold says whether a viewer waits between two steps. Meanwhile no condition of a background statement times out.
func (r *Runner) Hold(on bool) { r.held.Store(on) }

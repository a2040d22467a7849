package format

import (
	"bytes"
	"strconv"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/gotest"
)

// minColumnWidth tells columns from ordinary indentation.
const minColumnWidth = 12

// cellOf returns the indentation of a line, and the number of the server that its text begins with, or -1.
func cellOf(line []byte) (indent, server int) {
	text := bytes.TrimLeft(line, " ")
	server, err := strconv.Atoi(string(readSubject(text).server))
	if err != nil {
		server = -1
	}
	return len(line) - len(text), server
}

// detectColumns returns the width of the columns if each server has one, as dslogs prints them, and else 0.
func detectColumns(lines [][]byte) (width int) {
	votes, all := make(map[int]int), 0
	for _, line := range lines {
		indent, server := cellOf(stripNoise(line))
		if server <= 0 {
			continue
		}
		all++
		votes[indent/server]++
		if votes[indent/server] > votes[width] {
			width = indent / server
		}
	}
	if width < minColumnWidth || 2*votes[width] <= all {
		return 0
	}
	return width
}

// parseCell reads a line of a log in columns, and reports whether it begins at a column. The column decides the server, because
// the rest of a wrapped cell may begin with the name of another one.
func (f *File) parseCell(line []byte, e *event.Event) bool {
	line = bytes.TrimRight(stripNoise(line), " ")
	indent, server := cellOf(line)
	if indent == len(line) || indent%f.columnWidth > 1 || gotest.IsTesterLine(line) {
		return false
	}
	column := indent / f.columnWidth
	if _, timed := f.Time(line); timed {
		return false
	}
	e.Node, e.Msg, e.Shared = "S"+strconv.Itoa(column), asString(line[indent:]), true
	e.Term, e.Wrapped, e.Continues = TermIn(e.Msg), server != column, server != column
	return true
}

// TermIn returns the term that a message of a course project names.
func TermIn(msg string) event.Number {
	var e event.Event
	takeLab([]byte(msg), new(head), &e)
	return e.Term
}

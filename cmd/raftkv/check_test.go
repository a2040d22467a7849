package main

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"raftkv/kv/verify/history"
)

func TestCheckPrintsItsVerdictAndMarksUntestedChecks(t *testing.T) {
	var b bytes.Buffer
	ops := []history.Operation{{Call: 1, Return: 2, Steps: []history.Step{{Kind: history.Incr, Key: "k", Number: 1}}}}
	if err := history.Write(&b, ops); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "history.jsonl")
	if err := os.WriteFile(path, b.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	want(t, 0, []string{"linearizable         ok", "counters             not checked", "\nPASS: "}, "check", "--history", path)
	want(t, 0, []string{`"name":"counters","result":"correct"`, `"checked":false`}, "check", "--history", path, "--json")
}

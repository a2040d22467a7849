package main

import (
	"strings"
	"testing"

	"raftkv/kv/platform/release"
)

func TestVersion(t *testing.T) {
	var out strings.Builder
	code := run(t.Context(), []string{"--version"}, streams{out: &out, err: &out})
	if code != exitFound || out.String() != "logfilter "+release.Version+"\n" {
		t.Errorf("exit code %d, output %q", code, out.String())
	}
}

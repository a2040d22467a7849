// Package long reports whether the full suite runs (`make test-long`, build tag "long") or the short selection (`make
// test`). A test that is slow, or needs more than Go, belongs in a file with that build tag, so that a short run does not
// count it as passed.
package long

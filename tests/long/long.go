// Package long reports whether tests run at full length (the build tag "long", as in `make test-gate` and `make test-long`) or
// in their short form (`make test`). A test that is slow, or needs more than Go, belongs in a file with that build tag, so that
// a short run does not count it as passed.
package long

package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"raftkv/kv/platform/descriptor"
	"raftkv/kv/security/password"
)

// handOn resolves the password of a command that starts nodes, and ensures that their flags name only files that they can open too.
// A password from a pipe or a descriptor reaches them in the environment instead, and so is stored nowhere.
func (s *settings) handOn(f *pflag.FlagSet, warn io.Writer) (*password.Source, error) {
	if s.faults != "" && !descriptor.Shareable(s.faults) {
		return nil, misuse{fmt.Errorf("--disk-faults %s is a pipe or a descriptor, which the nodes cannot read: name a regular file", s.faults)}
	}
	source, err := s.settle(f, warn)
	if err != nil || s.passwordFile == "" || descriptor.Shareable(s.passwordFile) {
		return source, err
	}
	fixed := password.Fixed(s.password)
	if !slices.Equal(fixed.Valid(), source.Valid()) || strings.Contains(s.password, "\x00") {
		return nil, misuse{fmt.Errorf("--password-file %s is a pipe or a descriptor, from which the nodes can get only one password, "+
			"without zero bytes: name a regular file", s.passwordFile)}
	}
	return fixed, f.Set("password-file", "") // the empty flag also replaces the file of an earlier start
}

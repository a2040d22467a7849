// Package hll counts how many different elements were seen, about 0.8% off, in 12 KiB at most. It
// is a HyperLogLog in the form that Redis keeps as a string, so that values can be exchanged:
//
//	bytes    what
//	4        HYLL
//	1        0: dense, 1: sparse
//	3        unused
//	8        a count, little endian; not valid if the highest bit is set
//	...      the registers
//
// The hash of an element chooses one of 16384 registers with 14 bits. The register holds the
// longest run of zeros, plus one, that the other bits of such a hash began with.
package hll

import (
	"encoding/binary"
	"errors"
	"math/bits"
	"slices"
)

// Errors of values that others have written.
var (
	ErrNotHLL  = errors.New("the value is not a HyperLogLog")
	ErrDamaged = errors.New("the HyperLogLog value is corrupt")
)

const (
	magic      = "HYLL"
	headerSize = 16

	formAt = 4
	dense  = 0
	sparse = 1

	countAt = 8
	stale   = 1 << 7 // in the last byte of the count

	indexBits = 14
	registers = 1 << indexBits
	// highest is what a register holds at most: all bits behind the index are zero.
	highest = 64 - indexBits + 1
)

// Sketch is a HyperLogLog.
type Sketch struct {
	b     []byte
	owned bool   // b may be changed
	hint  cursor // for the next change of a sparse one
}

// New returns one that has seen nothing.
func New() *Sketch {
	b := make([]byte, headerSize, headerSize+2)
	copy(b, magic)
	b[formAt] = sparse
	return &Sketch{b: appendRun(b, run{length: registers}), owned: true}
}

// Open returns the one that a value holds, which is not changed. Whether a sparse one is whole is
// found out when it is used.
func Open(value []byte) (*Sketch, error) {
	if len(value) < headerSize || string(value[:len(magic)]) != magic || value[formAt] > sparse ||
		value[formAt] == dense && len(value) != headerSize+denseSize {
		return nil, ErrNotHLL
	}
	return &Sketch{b: value}, nil
}

// Bytes returns the value, which must not be changed.
func (s *Sketch) Bytes() []byte { return s.b }

// Add adds an element, and reports whether that changed a register.
func (s *Sketch) Add(element []byte) (changed bool, err error) {
	h := hash(element)
	rest := h>>indexBits | 1<<(highest-1) // ends the longest run
	return s.raise(int(h%registers), uint8(bits.TrailingZeros64(rest))+1)
}

// raise sets a register that is lower than the given value to that.
func (s *Sketch) raise(register int, to uint8) (changed bool, err error) {
	if s.b[formAt] == sparse {
		changed, err = s.raiseSparse(register, to)
	} else {
		changed = s.raiseDense(register, to)
	}
	if changed {
		s.Touch()
	}
	return changed, err
}

// own makes sure that b may be changed.
func (s *Sketch) own() {
	if !s.owned {
		s.b, s.owned = slices.Clone(s.b), true
	}
}

// Touch says that the count within the value is not valid.
func (s *Sketch) Touch() {
	s.own()
	s.b[countAt+7] |= stale
}

// Merge lets s see what others have seen. It becomes dense if one of them is.
func (s *Sketch) Merge(others ...*Sketch) error {
	var all [registers]uint8
	toDense := false
	for _, o := range append(slices.Clip(others), s) {
		if err := o.maximum(&all); err != nil {
			return err
		}
		toDense = toDense || o.b[formAt] == dense
	}
	if toDense {
		if err := s.expand(); err != nil {
			return err
		}
	}
	for i, value := range all {
		if value == 0 {
			continue
		}
		if _, err := s.raise(i, value); err != nil {
			return err
		}
	}
	s.Touch()
	return nil
}

// Count estimates how many different elements the sketches have seen together.
func Count(sketches ...*Sketch) (int64, error) {
	if len(sketches) == 1 {
		if b := sketches[0].b; b[countAt+7]&stale == 0 { // redis-server has counted before
			return int64(binary.LittleEndian.Uint64(b[countAt:])), nil
		}
	}
	var all [registers]uint8
	for _, s := range sketches {
		if err := s.maximum(&all); err != nil {
			return 0, err
		}
	}
	var histogram [64]int
	for _, value := range all {
		histogram[value]++
	}
	return estimate(&histogram), nil
}

// maximum raises registers to those of s.
func (s *Sketch) maximum(all *[registers]uint8) error {
	if s.b[formAt] == sparse {
		return eachRun(s.b[headerSize:], func(first int, r run) {
			if r.value == 0 {
				return
			}
			for i := first; i < first+r.length; i++ {
				all[i] = max(all[i], r.value)
			}
		})
	}
	s.maximumDense(all)
	return nil
}

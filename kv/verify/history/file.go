package history

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
)

// Write writes a history, an operation a line as JSON.
func Write(w io.Writer, ops []Operation) error {
	out := bufio.NewWriter(w)
	enc := json.NewEncoder(out)
	for i := range ops {
		if err := enc.Encode(&ops[i]); err != nil {
			return err
		}
	}
	return out.Flush()
}

// Read is the reverse of Write. It fails with the number of the first line that is no valid operation: a field that is misnamed
// or missing would count as zero, and could cause or hide a violation.
func Read(r io.Reader) (ops []Operation, err error) {
	text, err := io.ReadAll(r)
	if err != nil {
		return nil, err
	}
	dec := json.NewDecoder(bytes.NewReader(text))
	dec.DisallowUnknownFields()
	for {
		rest := bytes.TrimLeft(text[dec.InputOffset():], " \t\r\n")
		if len(rest) == 0 {
			return ops, nil
		}
		o, err := decodeOperation(dec)
		if err != nil {
			return ops, fmt.Errorf("line %d: %w", 1+bytes.Count(text[:len(text)-len(rest)], []byte("\n")), err)
		}
		ops = append(ops, o)
	}
}

func decodeOperation(dec *json.Decoder) (Operation, error) {
	var line struct { // with pointers for the fields that must be present
		Operation
		Call   *int64 `json:"call"`
		Return *int64 `json:"return"`
		Steps  []struct {
			Step
			Key *string `json:"key"`
		} `json:"steps"`
	}
	err := dec.Decode(&line)
	o := line.Operation
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		name := wrong.Field[strings.LastIndexByte(wrong.Field, '.')+1:]
		return o, fmt.Errorf("invalid type for %q: unexpected JSON %s", cmp.Or(name, "operation"), wrong.Value)
	}
	switch {
	case err != nil:
		return o, err
	case line.Call == nil || line.Return == nil || len(line.Steps) == 0:
		return o, errors.New(`invalid history operation: the fields "steps", "call" and "return" are required`)
	case o.Unknown && *line.Return != Never:
		return o, fmt.Errorf(`invalid history: the field "return" must be %d when the outcome is unknown`,
			int64(Never))
	case !o.Unknown && *line.Return == Never:
		return o, errors.New(`invalid history: an operation that never returned must have the field "unknown" set to true`)
	case *line.Return < *line.Call && !o.Aborted:
		return o, errors.New(`the operation's "return" time is before its "call" time`)
	case o.Unknown && o.Aborted:
		return o, errors.New(`invalid history operation: "unknown" and "aborted" cannot both be true`)
	}
	o.Call, o.Return = *line.Call, *line.Return
	for _, s := range line.Steps {
		if s.Key == nil {
			return o, errors.New(`invalid history step: missing field "key"`)
		}
		s.Step.Key = *s.Key
		o.Steps = append(o.Steps, s.Step)
		if err := s.validate(&o); err != nil {
			return o, err
		}
	}
	return o, nil
}

// kinds returns the kinds of steps that the type of the key allows, and a name for the check that judges them.
func (s *Step) kinds() (kinds []Kind, check string) {
	switch suffix := path.Ext(s.Key); suffix {
	case Popped, Moved:
		return []Kind{Push, Promote, Take, Finish, Left}, suffix
	case Ordered, TxnList:
		return []Kind{Get, Append}, suffix
	case Abandoned:
		return []Kind{Get, Append, Abandon}, suffix
	case Account:
		return []Kind{Get, Set, Add}, suffix
	case InStream:
		return []Kind{Get, Append, Pop, Group, Ack, Trim}, ""
	}
	return []Kind{Get, Set, Swap, Append, Incr, Pop, Delete, Expire}, ""
}

// validate checks the form of a step. A wrong answer of a server is valid here.
func (s *Step) validate(o *Operation) error {
	is := func(kinds ...Kind) bool { return slices.Contains(kinds, s.Kind) }
	kinds, check := s.kinds()
	_, firstCheck := o.Steps[0].kinds()
	switch {
	case !is(kinds...):
		return fmt.Errorf(`invalid "op" %q for the key %q: expected one of %v`, s.Kind, s.Key, kinds)
	case check != firstCheck:
		return fmt.Errorf("invalid history operation: cannot mix keys of different types (%q and %q)", o.Steps[0].Key, s.Key)
	case s.Value != "" && !is(Set, Swap, Append, Expire, Push, Finish, Left):
		return fmt.Errorf(`invalid history: the field "value" is not allowed in %s steps`, s.Kind)
	case s.Old != "" && !is(Swap, Ack):
		return fmt.Errorf(`invalid history: the field "old" is not allowed in %s steps`, s.Kind)
	case s.Got != "" && !is(Get, Pop, Take, Left):
		return fmt.Errorf(`invalid history: the field "got" is not allowed in %s steps`, s.Kind)
	case s.Kind == Trim && s.Version < 0:
		return errors.New(`invalid history step for XTRIM: the field "version" must not be negative`)
	case o.Unknown || o.Aborted || s.onStream():
	case s.Number != 0 && is(Get, Set, Swap, Pop, Delete, Expire):
		return fmt.Errorf(`invalid history: the field "number" is not allowed in %s steps`, s.Kind)
	case s.Got != "" && !s.Found && is(Get, Pop):
		return errors.New(`invalid history step: "found" must be true when "got" is set`)
	case s.Kind == Append && s.Value != "" && s.Number == 0 && s.collection() != InSet && check == "":
		return errors.New(`invalid history step: append requires the field "number" (the length after the append)`)
	}
	return nil
}

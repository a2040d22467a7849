package recording

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"hash"
	"slices"
	"time"

	"raftkv/kv/verify/sim/host"
	"raftkv/kv/verify/sim/protocol"
)

// Mode is the mode of the module's driver that takes a Setup, answers each Request, and never exits.
const Mode = "playground"

// Request is an input as the driver gets it.
type Request struct {
	Number     int // from 1
	Path, Body string
}

// The outputs are a name, a newline, and a text. An answer is named by its request's number and its HTTP status,
// as in "7 200".
const (
	OutputStream = "stream" // an event of /page/scene
	OutputLoad   = "load"   // the answer of /page/load; the driver sends it unasked, so that looking is no input
	// OutputRaft is a change of a node's process or faults. A change of a replica has its group after the name, as in "raft 1".
	OutputRaft    = "raft"
	OutputCommand = "command" // a line of the console
	OutputRPC     = "rpc"     // the progress of a request between two replicas
)

// resetDelay lets a node execute the last requests of a killed peer before it sees the connection end. It may otherwise drop
// them, and the messages that the page draws in flight would not tell whether a write survives. state/flights.js has it too.
const resetDelay = 20 * time.Millisecond

// Session executes a recording, and adds inputs to it. Where a caller interrupts Run has no effect on the run: an input
// takes effect after all events up to its time, and before all later ones.
type Session struct {
	*Recording
	World *host.World

	sent    []time.Duration // the world's clock when each input was sent
	outputs hash.Hash
}

// Start begins a run. show gets the outputs, and must not call the session.
func Start(runtime host.Runtime, r Recording, show func(output []byte)) *Session {
	r.Inputs = slices.Clone(r.Inputs)
	s := &Session{Recording: &r, World: host.New(runtime, r.Seed), outputs: sha256.New()}
	s.World.ResetDelay = resetDelay
	s.World.OnOutput = func(output []byte) {
		s.outputs.Write(output)
		show(output)
	}
	setup, _ := json.Marshal(r.Setup) // plain data always encodes
	s.World.Do(protocol.Order{Op: protocol.Start, Machine: protocol.Driver, Args: []string{Mode, string(setup)}}, func(protocol.Result) {})
	return s
}

// Run advances as host.World.Run does, but at most to MaxLength. It fails if the driver has exited.
func (s *Session) Run(deadline time.Duration, done func() bool) (bool, error) {
	for deadline = min(deadline, MaxLength); ; {
		next := len(s.sent)
		until, due := deadline, next < len(s.Inputs) && s.Inputs[next].At <= deadline
		if due {
			until = s.Inputs[next].At
		}
		finished, err := s.World.Run(until, done)
		if exits := s.World.Exits(protocol.Driver); err == nil && len(exits) > 0 {
			err = fmt.Errorf("the simulation's main process exited with code %d: %.500s", exits[0].Code, exits[0].Output)
		}
		if finished || err != nil || !due {
			return finished, err
		}
		in := s.Inputs[next]
		s.sent = append(s.sent, s.World.Now())
		request, _ := json.Marshal(Request{next + 1, in.Path, in.Body}) // likewise
		s.World.Do(protocol.Order{Op: protocol.Ask, Machine: protocol.Driver, Payload: request}, func(protocol.Result) {})
		s.World.Step(protocol.Driver)
	}
}

// next returns a time that no event has reached yet, unless the run is over.
func (s *Session) next() time.Duration {
	return min(s.World.Now().Truncate(time.Millisecond)+time.Millisecond, MaxLength)
}

// Add sends an input at once, and returns its number. It replaces all later inputs. Inputs without a Run between them get the same time,
// so no node runs between them.
func (s *Session) Add(path, body string) (number int, err error) {
	at := s.World.Position()
	if s.next() == MaxLength {
		return 0, fmt.Errorf("the simulation has reached its time limit of %v: rewind it, or start a new one", MaxLength)
	}
	s.Inputs = s.Inputs[:len(s.sent)]
	if err := s.add(Input{at, path, body}); err != nil {
		return 0, err
	}
	_, err = s.Run(at, nil)
	return len(s.Inputs), err
}

// Before returns the recording with only the inputs that preceded a report of the given time. Reports have whole microseconds. One in the
// same microsecond as an input came first: see host.World.Step.
func (s *Session) Before(report time.Duration) Recording {
	r := *s.Recording
	count, _ := slices.BinarySearch(s.sent, report.Truncate(time.Microsecond))
	r.Inputs = r.Inputs[:count]
	return r
}

// Save advances to the next millisecond, and returns the run until then as one of this build.
func (s *Session) Save(build string) (*Recording, error) {
	r := *s.Recording
	r.Build, r.End = build, s.next()
	_, err := s.Run(r.End, nil)
	r.Inputs, r.History = s.Inputs[:len(s.sent)], s.History()
	return &r, err
}

// History returns a hash of all outputs and all logs so far.
func (s *Session) History() string {
	h := sha256.New()
	h.Write(s.outputs.Sum(nil))
	for _, machine := range s.World.Machines() {
		h.Write(s.World.Logs(machine)["node.jsonl"])
		h.Write(s.World.Logs(machine)["trace.jsonl"])
	}
	return hex.EncodeToString(h.Sum(nil)[:8])
}

//go:build wasip1

// Command browser is the simulator's host as a WebAssembly module of its own. The playground's worker
// (kv/ui/page/web/sources/worker.js) calls its exports, and instantiates the simulator's module for it.
//
// A text goes in through buffer, and out through emit, as a name, a newline and the text. Times are virtual milliseconds.
package main

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"
	"unsafe"

	"raftkv/kv/verify/sim/pack"
	"raftkv/kv/verify/sim/recording"
)

func main() {}

var (
	input   []byte
	session *recording.Session
	stops   []string // names of the outputs that end the current step; nil: one has come
)

//go:wasmimport worker emit
func emitBytes(data unsafe.Pointer, size uint32)

//go:wasmimport worker compile
func compile(code unsafe.Pointer, size uint32)

func pointer(b []byte) (unsafe.Pointer, uint32) {
	return unsafe.Pointer(unsafe.SliceData(b)), uint32(len(b))
}

func emit(name, text string) { emitBytes(pointer([]byte(name + "\n" + text))) }

// failed reports an error to the worker.
func failed(err error) bool {
	if err != nil {
		emit("error", err.Error())
	}
	return err != nil
}

// buffer returns where the worker writes the argument of the next call.
//
//go:wasmexport buffer
func buffer(size uint32) unsafe.Pointer {
	input = make([]byte, size)
	return unsafe.Pointer(unsafe.SliceData(input))
}

// unpack decompresses the simulator's module.
//
//go:wasmexport unpack
func unpack() {
	if code, err := pack.Expand(input); !failed(err) {
		compile(pointer(code))
	}
}

// open begins the run of a recording's text.
//
//go:wasmexport open
func open() {
	r, err := recording.Parse(string(input))
	if failed(err) {
		return
	}
	about, _ := json.Marshal(map[string]any{ // plain data always encodes
		"build": r.Build, "nodes": r.Nodes, "end": r.End.Milliseconds(), "history": r.History, "limit": recording.MaxLength.Milliseconds(),
	})
	emit("opened", string(about))
	begin(*r)
}

// restart begins the same run again, without the inputs that followed a shown moment.
//
//go:wasmexport restart
func restart(shown float64) {
	begin(session.Before(milliseconds(shown).Round(10 * time.Nanosecond))) // a float may fall just short of its microsecond
}

func begin(r recording.Recording) {
	if session != nil {
		session.World.Close()
	}
	session = recording.Start(instances{}, r, func(output []byte) {
		if name, _, _ := bytes.Cut(output, []byte("\n")); slices.Contains(stops, string(name)) {
			stops = nil
		}
		emitBytes(pointer(output))
	})
}

func now() float64 { return float64(session.World.Now()) / float64(time.Millisecond) }

func milliseconds(ms float64) time.Duration { return time.Duration(ms * float64(time.Millisecond)) }

//go:wasmexport run
func run(until float64) float64 {
	_, err := session.Run(milliseconds(until), nil)
	failed(err)
	return now()
}

// step runs until a replica of a group changes, or a node, or the console.
//
//go:wasmexport step
func step(until float64, group uint32) float64 {
	stops = []string{recording.OutputRaft + " " + strconv.Itoa(int(group)), recording.OutputRaft, recording.OutputCommand}
	_, err := session.Run(milliseconds(until), func() bool { return stops == nil })
	stops = nil
	failed(err)
	return now()
}

// add records a path and a body, and returns the number of the input.
//
//go:wasmexport add
func add() int32 {
	path, body, _ := strings.Cut(string(input), " ")
	number, err := session.Add(path, body)
	failed(err)
	return int32(number)
}

//go:wasmexport save
func save() {
	if r, err := session.Save(string(input)); !failed(err) {
		emit("saved", r.String())
	}
}

//go:wasmexport history
func history() { emit("history", session.History()) }

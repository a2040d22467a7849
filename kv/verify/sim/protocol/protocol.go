// Package protocol defines the messages between a simulated process (package guest) and the simulated world around it
// (package host). Files, the clock and random numbers use WASI instead.
package protocol

import (
	"encoding/binary"
	"time"
)

// Kind is the type of a message.
type Kind uint32

// Messages of a process. It chooses odd IDs for its connections and calls.
const (
	Listen   Kind = iota + 1 // on the address in the data
	Unlisten                 // likewise
	Dial                     // the address in the data; Connected or Refused follows
	Call                     // an Order, as JSON; a Reply with a Result follows
	Reached                  // the name of a probe.State
	Claim                    // a subject, a newline, and the value on which all processes must agree
	Output                   // for the program around the world
	Event                    // a probe.Event, as JSON
	Violated                 // the name of a check, a newline, and a description
)

// Messages of the host. It chooses even IDs for accepted connections and for requests.
const (
	Accepted  Kind = iota + 10 // a connection to the address in the data
	Connected                  // answers Dial
	Refused                    // answers Dial
	Reset                      // the connection is broken
	Terminate                  // stands for SIGTERM
	Request                    // for the process's handler; a Reply follows unless the process ends
)

// Messages in both directions.
const (
	Data  Kind = iota + 20 // of a connection
	Close                  // no more data follows on the connection
	Reply                  // to a Call or Request
)

// Changed is a message of a process with a Change, as JSON.
const Changed Kind = 30

const headerSize = 12

// Append encodes a message for a process's inbox.
func Append(inbox []byte, kind Kind, id uint32, data []byte) []byte {
	inbox = binary.LittleEndian.AppendUint32(inbox, uint32(kind))
	inbox = binary.LittleEndian.AppendUint32(inbox, id)
	inbox = binary.LittleEndian.AppendUint32(inbox, uint32(len(data))) //nolint:gosec // it came from a 32-bit memory
	return append(inbox, data...)
}

// Each decodes an inbox that Append has built.
func Each(inbox []byte, handle func(kind Kind, id uint32, data []byte)) {
	for len(inbox) >= headerSize {
		end := headerSize + int(binary.LittleEndian.Uint32(inbox[8:]))
		handle(Kind(binary.LittleEndian.Uint32(inbox)), binary.LittleEndian.Uint32(inbox[4:]), inbox[headerSize:end])
		inbox = inbox[end:]
	}
}

// Driver is the machine of the process that starts the nodes and has the clients.
const Driver = "driver"

// Folders of a machine.
const (
	DataDir = "/data"
	// LogDir holds files that the host also records outside the disk, so that crashes do not lose them.
	LogDir = DataDir + "/log"
)

// Op is the operation of an Order.
type Op string

// The operations. Each concerns Order.Machine, unless it uses Order.Links.
const (
	Start      Op = "start"       // a process with Args; a running one stays
	Kill       Op = "kill"        // the process; the disk keeps its page cache
	PowerLoss  Op = "power-loss"  // Kill, and the disk loses some or all of the writes that were not synced
	Wipe       Op = "wipe"        // Kill, and the machine gets an empty disk
	Backup     Op = "backup"      // keeps a copy of the disk
	Restore    Op = "restore"     // Kill, and the machine gets the disk of the last Backup
	Stop       Op = "stop"        // sends Terminate
	Pause      Op = "pause"       // the process runs nothing, timers included, until Resume
	Resume     Op = "resume"      // ends Pause
	CrashAfter Op = "crash-after" // PowerLoss after Count more changes of files whose path contains Path; 0 cancels
	IgnoreSync Op = "ignore-sync" // from now on fsync does nothing for files whose path contains Path
	Inspect    Op = "inspect"     // returns whether a process runs, and the last Count bytes of the log named Path
	LastExit   Op = "last-exit"   // returns the Exit of the last process, if none runs
	Ask        Op = "ask"         // sends Payload as a Request, and returns the Reply
	Await      Op = "await"       // returns when the process has ended, with its standard error
	Mount      Op = "mount"       // makes the machine's DataDir appear at Path on the disk of the Driver
	Impair     Op = "impair"      // the Links, by Hold, Delay or Rate, until Repair
	Repair     Op = "repair"      // ends the impairment with this ID
	Break      Op = "break"       // resets the connections of the Links; data in flight is lost
)

// Order is an instruction to the host.
type Order struct {
	Op      Op
	Machine string        `json:",omitempty"`
	Args    []string      `json:",omitempty"`
	Payload []byte        `json:",omitempty"`
	Path    string        `json:",omitempty"`
	Count   int           `json:",omitempty"`
	Links   Links         `json:",omitzero"`
	Hold    bool          `json:",omitempty"` // nothing arrives, and nothing is lost, as with TCP across a partition
	Delay   time.Duration `json:",omitempty"` // the mean of an additional latency
	Rate    int           `json:",omitempty"` // bytes a second of each connection
	ID      int           `json:",omitempty"`
}

// Links selects directions of connections. An empty field matches all.
type Links struct {
	From, To []string `json:",omitempty"` // machines
	Dialer   string   `json:",omitempty"` // the machine that has opened the connection
	Existing bool     `json:",omitempty"` // only connections that are open when the impairment begins
}

// Result is the answer to an Order.
type Result struct {
	Payload []byte `json:",omitempty"` // Ask; nil if the process ended first
	ID      int    `json:",omitempty"` // Impair
	Running bool   `json:",omitempty"` // Inspect
	Exit    *Exit  `json:",omitempty"` // LastExit
}

// Exit describes the end of a process.
type Exit struct {
	At        time.Duration // since the world began
	Code      int
	Output    string        // the end of its standard error
	ResumedAt time.Duration // when it was last resumed; 0: never
	Restored  bool          // it ran on a disk from Restore, which the cluster may refuse
}

// Exit codes besides those of the program.
const (
	ExitKilled  = 137 // as by SIGKILL
	ExitTrapped = 134 // WebAssembly refused an instruction, or the process computed without ever blocking
)

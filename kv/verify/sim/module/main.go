//go:build wasip1

// Package module is the code of the simulator's WebAssembly module. Each instance is one process: a node, or the driver
// (see package trial). The entry point is kv/ui/playground/module, which adds the playground's page.
package module

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"

	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/platform/probe"
	"raftkv/kv/verify/sim/guest"
	"raftkv/kv/verify/sim/recording"
	"raftkv/kv/verify/sim/trial"
)

// Start starts the process's goroutine, which runs from the first step on, and ends the process.
func Start(page Page) {
	probe.Attach(probes)
	nodeclient.Dial = func(ctx context.Context, _, addr string) (net.Conn, error) { return guest.Network{}.Dial(ctx, addr) }
	go func() {
		if err := run(os.Args[1], []byte(os.Args[2]), page); err != nil {
			fmt.Fprintln(os.Stderr, "raftkv:", err)
			os.Exit(1)
		}
		os.Exit(0)
	}()
}

func run(mode string, input []byte, page Page) error {
	switch mode {
	case modeNode:
		return decoded(input, runNode)
	case trial.ModeScenario:
		return decoded(input, runScenario)
	case recording.Mode:
		return decoded(input, page.run)
	}
	return fmt.Errorf("unknown simulator mode %q", mode)
}

func decoded[T any](input []byte, run func(T) error) error {
	var value T
	if err := json.Unmarshal(input, &value); err != nil {
		return err
	}
	return run(value)
}

// encode is for this package's own types, which always encode.
func encode(value any) []byte {
	b, err := json.Marshal(value)
	if err != nil {
		panic(err)
	}
	return b
}

// serveJSON answers the host's requests.
func serveJSON[Request, Answer any](handle func(Request) Answer) {
	guest.Serve(func(b []byte) []byte {
		var request Request
		if err := json.Unmarshal(b, &request); err != nil {
			panic(err) // host and module are of different builds
		}
		return encode(handle(request))
	})
}

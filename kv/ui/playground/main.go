// Command playground writes the playground as one HTML file: playground HOST MODULE NOTICES OUT. `make playground` runs it with
// the modules of kv/verify/sim/browser and kv/ui/playground/module, and the output of .ci/package/notices.sh.
package main

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"os"

	"raftkv/kv/ui/page"
	"raftkv/kv/verify/sim/pack"
	"raftkv/kv/verify/sim/recording"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "playground:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 4 {
		return errors.New("wrong number of arguments; usage: playground <host.wasm> <module.wasm> <license-notices.txt> <output.html>")
	}
	host, errHost := os.ReadFile(args[0])
	module, errModule := os.ReadFile(args[1])
	notices, errNotices := os.ReadFile(args[2])
	var packedHost, file bytes.Buffer
	zip, errZip := gzip.NewWriterLevel(&packedHost, gzip.BestCompression)
	packedModule, errPack := pack.Compress(module)
	if err := errors.Join(errHost, errModule, errNotices, errZip, errPack); err != nil {
		return err
	}
	_, err := zip.Write(host)
	if err = errors.Join(err, zip.Close()); err != nil {
		return err
	}
	if err := page.WritePlayground(&file, recording.BuildOf(module), string(notices), packedHost.Bytes(), packedModule); err != nil {
		return err
	}
	return os.WriteFile(args[3], file.Bytes(), 0o644) //nolint:gosec // packages install it for all users
}

//go:build long

package main

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/imports/wasi_snapshot_preview1"
)

// execute returns a module's output, and its memory at the end.
func execute(t *testing.T, module []byte) (output string, memory []byte) {
	t.Helper()
	runtime := wazero.NewRuntime(t.Context())
	defer runtime.Close(t.Context())
	wasi_snapshot_preview1.MustInstantiate(t.Context(), runtime)
	var stdout bytes.Buffer
	instance, err := runtime.InstantiateWithConfig(t.Context(), module, wazero.NewModuleConfig().WithStdout(&stdout).WithStartFunctions())
	if err != nil {
		t.Fatal(err)
	}
	whole := instance.Memory()
	_, err = instance.ExportedFunction("_start").Call(t.Context())
	t.Log(err) // the exit
	memory, _ = whole.Read(0, whole.Size())
	return stdout.String(), bytes.Clone(memory)
}

func TestOptimizedProgramComputesTheSame(t *testing.T) {
	path := filepath.Join(t.TempDir(), "program.wasm")
	build := exec.Command("go", "build", "-trimpath", "-buildvcs=false", "-o", path, "./testdata/program")
	build.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	original, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	optimized, err := optimizeModule(original)
	if err != nil || bytes.Equal(original, optimized) {
		t.Fatalf("the module is unchanged: %v", err)
	}
	_, want := execute(t, original)
	output, got := execute(t, optimized)
	if output != "4227 3999\n" || len(got) == 0 || !bytes.Equal(got, want) {
		t.Errorf("it prints %q, and its memory is equal: %v", output, bytes.Equal(got, want))
	}
	if _, err := optimizeModule(original[:len(original)/2]); err == nil {
		t.Error("half a module is accepted")
	}
}

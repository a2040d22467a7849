package poison

import "os"

// WebAssembly cannot map files. The record stays in memory, so simulated nodes report no poison entries.

func mapShared(_ *os.File, size int) ([]byte, error) { return make([]byte, size), nil }

func syncMapping([]byte) error { return nil }

func unmap([]byte) error { return nil }

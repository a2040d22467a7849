// Package pack compresses the simulator's module for the playground. With gzip, the only format of all browsers, it would
// make the playground's file much larger.
package pack

import (
	"bytes"
	"encoding/binary"

	"github.com/klauspost/compress/zstd"
)

// Compress returns a module in the form that Expand takes.
func Compress(module []byte) ([]byte, error) {
	encoder, err := zstd.NewWriter(nil,
		zstd.WithEncoderLevel(zstd.SpeedBestCompression), zstd.WithWindowSize(64<<20), zstd.WithEncoderCRC(false))
	if err != nil {
		return nil, err
	}
	return encoder.EncodeAll(filter(bytes.Clone(module), false), nil), encoder.Close()
}

// Expand reverses Compress.
func Expand(packed []byte) ([]byte, error) {
	decoder, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1))
	if err != nil {
		return nil, err
	}
	defer decoder.Close()
	module, err := decoder.DecodeAll(packed, nil)
	return filter(module, true), err
}

// filter replaces each long constant that is stored at once by its difference from the previous one, or undoes that. Go
// stores such a return address before each call, and no two are equal, so they would end most matches. Only the low seven
// bits of a constant's bytes change, so both directions find the same constants.
func filter(code []byte, undo bool) []byte {
	const i64Const, store, least, most = 0x42, "\x37\x03\x00", 4, 5
	var previous [most]byte
	for i := 0; i+most+len(store) < len(code); i++ {
		// Loops are slow in WebAssembly, and this one delays the playground's start. So it rules out four places at a time.
		const mask, long = 0x808080ff, 0x80808000 | i64Const
		if w := binary.LittleEndian.Uint64(code[i:]); w&mask != long && w>>8&mask != long && w>>16&mask != long && w>>24&mask != long {
			i += 3
			continue
		}
		if code[i] != i64Const {
			continue
		}
		size := 1
		for size <= most && code[i+size] >= 0x80 {
			size++
		}
		if size < least || size > most || string(code[i+size+1:][:len(store)]) != store {
			continue
		}
		for k, b := range code[i+1:][:size] {
			original, changed := b, b-previous[k]
			if undo {
				original, changed = b+previous[k], b+previous[k]
			}
			code[i+1+k], previous[k] = b&0x80|changed&0x7f, original&0x7f
		}
		i += size + len(store)
	}
	return code
}

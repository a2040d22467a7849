package backup

import (
	"encoding/binary"
	"errors"
	"hash/crc32"

	"raftkv/shard"
)

// A backup is a magic number, "RKVBACK1", and frames, numbers in little endian:
//
//	0   kind: 1 head, 2 data of a part, 3 end
//	1   0, three times
//	4   number of the part, 4 bytes; 0 in the head and the end
//	8   length of the payload, 4 bytes
//	12  CRC32C of the 12 bytes before and the payload, 4 bytes
//	16  payload
//
// The head is a JSON Head, and comes first. The data frames of a part, concatenated, are a snapshot (package snapshot)
// of some slots of one group at one moment. Parts are copied concurrently, so their frames are interleaved. The end is
// a JSON End, and comes last. It lists the valid parts: an interrupted part stays in the file, and other parts have its
// slots.

const (
	magic       = "RKVBACK1"
	frameHeader = 16
	// maxFramePayload bounds the allocation that a damaged length can cause.
	maxFramePayload = 1 << 20
	// maxParts bounds how many parts a reader takes, of which each costs some memory.
	maxParts = 1 << 16

	kindHead = 1
	kindData = 2
	kindEnd  = 3
)

// Format is the newest format of backups that this program knows.
const Format = 1

// Errors of reading.
var (
	// ErrDamaged: the bytes are not those that were written, or not all of them.
	ErrDamaged = errors.New("the backup is damaged")
	// ErrForeign: the file is not a backup.
	ErrForeign = errors.New("this is not a raftkv backup")
	// ErrNewer: only a newer program can read it.
	ErrNewer = errors.New("the backup was written by a newer version of raftkv")
)

// Head is the header of a backup.
type Head struct {
	Format  int    `json:"format"`
	Cluster string `json:"cluster,omitempty"`
	Version string `json:"version,omitempty"` // of the program that wrote it
	BeganMS int64  `json:"began_ms"`          // Unix time
	Pattern string `json:"pattern,omitempty"` // of the keys that are in it; empty: all are
	// AsOf describes the point in time of the data, for display; empty: BeganMS.
	AsOf string `json:"as_of,omitempty"`
	// KeysOnly: sessions were left out.
	KeysOnly bool `json:"keys_only,omitempty"`
	// Databases: keys with the prefix of a database (package database) belong to that database. In older backups they
	// are ordinary keys.
	Databases bool `json:"databases,omitempty"`
}

// End closes a backup.
type End struct {
	Parts    []Part `json:"parts"`
	Keys     uint64 `json:"keys"`
	Sessions uint64 `json:"sessions"`
	EndedMS  int64  `json:"ended_ms"`
	Bytes    uint64 `json:"bytes"` // before the end
	Sum      string `json:"xxh64"` // of these bytes, 16 hex digits
}

// Part describes a snapshot of some slots of one group.
type Part struct {
	Number   uint32        `json:"part"`
	Group    uint32        `json:"group"`
	Slots    []shard.Range `json:"slots"`
	Index    uint64        `json:"index"`    // of the last entry of the group's log that is in it
	ClockMS  int64         `json:"clock_ms"` // the log's time at that entry
	Keys     uint64        `json:"keys"`
	Sessions uint64        `json:"sessions"`
}

// frame is the header of a frame.
type frame struct {
	kind   byte
	part   uint32
	length uint32
	sum    uint32
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// append appends the header of a frame with this payload.
func (f frame) append(dst, payload []byte) []byte {
	from := len(dst)
	dst = append(dst, f.kind, 0, 0, 0)
	dst = binary.LittleEndian.AppendUint32(dst, f.part)
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(payload)))
	return binary.LittleEndian.AppendUint32(dst, checksum(dst[from:], payload))
}

func parseFrame(b []byte) frame {
	return frame{
		kind: b[0], part: binary.LittleEndian.Uint32(b[4:]),
		length: binary.LittleEndian.Uint32(b[8:]), sum: binary.LittleEndian.Uint32(b[12:]),
	}
}

func checksum(header, payload []byte) uint32 {
	return crc32.Update(crc32.Checksum(header[:12], castagnoli), castagnoli, payload)
}

//go:build wasip1

package main

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
)

// message is a message of Raft that has reached a node.
type message struct {
	From string `json:"from"`
	To   string `json:"to"`
	Text string `json:"text"`
}

// methods names the methods of Raft in the frames of kv/replication/transport/frame.go. Importing that package would make
// the playground too large.
var methods = map[byte]string{
	1: "AppendEntries", 2: "RequestVote", 3: "RequestPreVote", 4: "TimeoutNow", 5: "InstallSnapshot", 7: "heartbeats",
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// describe names the frames with which a segment begins. The checksum of the header tells a frame from other data.
func describe(data []byte) (texts []string) {
	const headerSize, checked, heartbeats = 26, 22, 7
	for len(data) >= headerSize && crc32.Checksum(data[:checked], castagnoli) == binary.BigEndian.Uint32(data[checked:]) {
		if text, known := methods[data[5]]; known {
			if data[4] != 0 {
				text = "reply to " + text
			}
			if data[5] != heartbeats {
				text += fmt.Sprint(", group ", binary.BigEndian.Uint32(data[6:]))
			}
			texts = append(texts, text)
		}
		data = data[min(4+int(binary.BigEndian.Uint32(data)), len(data)):]
	}
	return texts
}

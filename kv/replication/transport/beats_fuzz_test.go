package transport

import (
	"bufio"
	"bytes"
	"log/slog"
	"net"
	"testing"

	"github.com/hashicorp/raft"
)

// written is a connection that keeps what is written.
type written struct {
	net.Conn // of which only the deadline is asked for
	bytes.Buffer
}

func (w *written) Write(b []byte) (int, error) { return w.Buffer.Write(b) }
func (w *written) Read(b []byte) (int, error)  { return w.Buffer.Read(b) }

// FuzzBeats takes messages with several heartbeats: each gets its answer, or all one refusal.
func FuzzBeats(f *testing.F) {
	b, err := listenInMemory(Options{Addr: "127.0.0.1:0", Node: "b", Cluster: func() string { return "c" },
		Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		f.Fatal(err)
	}
	f.Cleanup(func() { b.Close() })
	answerBeats(b.Group(1, "b.1"), func(rpc raft.RPC) {
		rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: header, Term: 7, Success: true}, nil)
	})
	beat := encodeAppend(nil, "b.1", &raft.AppendEntriesRequest{RPCHeader: header, Term: 7})
	one := putBytes(putNumber(nil, 1), beat)
	f.Add(one)
	f.Add(putBytes(putNumber(one, 2), beat))
	f.Add(one[:len(one)-1])
	f.Fuzz(func(t *testing.T, payload []byte) {
		asked := 0
		for in := (&coder{b: payload}); len(in.b) > 0 && !in.bad; asked++ {
			in.number()
			in.bytes()
		}
		other, nc := net.Pipe()
		defer other.Close()
		defer nc.Close()
		out := &written{Conn: nc}
		s := &serverConn{t: b, nc: out, ctx: t.Context(), traffic: new(traffic)}
		s.beats(frame{kind: request, method: methodBeats, id: 1, payload: payload})
		said, err := readFrame(bufio.NewReader(out))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := said.result(); err != nil {
			return
		}
		answered := 0
		for answers := (&coder{b: said.payload}); len(answers.b) > 0; answered++ {
			answers.number()
			answers.bytes()
			if err := answers.err(); err != nil {
				t.Fatal(err)
			}
		}
		if answered != asked {
			t.Errorf("%d answers to %d heartbeats", answered, asked)
		}
	})
}

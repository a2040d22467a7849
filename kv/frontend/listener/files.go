// Package listener protects a node from clients that exhaust its file descriptors or hold idle connections.
package listener

import (
	"net"
	"syscall"
	"time"
)

// File descriptors that must stay free when a client is accepted. The log has priority, because it cannot take writes
// without opening its next segment; then HTTP, for diagnosis; then Redis clients. At most a fourth and an eighth of the
// process's limit are reserved.
const (
	SpareForRedis = 128
	SpareForHTTP  = 64
)

// Responses to refused clients.
const (
	TooManyClients  = "-ERR max number of clients reached\r\n"
	TooManyRequests = "HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\nContent-Length: 44\r\n\r\nthe node has too many connections, try later"
)

// SpareFiles is a listener that refuses clients while few files can be opened.
type SpareFiles struct {
	net.Listener
	Spare, Part int    // how many files are kept, and at most which part of all
	Refusal     string // "": the client expects TLS
	Refused     func(limit int)
}

// Accept returns the next client that is not refused.
func (l *SpareFiles) Accept() (net.Conn, error) {
	for {
		nc, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		limit := OpenLimit()
		if fileNumber(nc) < limit-min(l.Spare, limit/l.Part) {
			return withProgressDeadline(nc), nil
		}
		nc.SetWriteDeadline(time.Now().Add(time.Second))
		nc.Write([]byte(l.Refusal)) //nolint:errcheck // it is closed either way
		nc.Close()
		l.Refused(limit)
	}
}

// fileNumber returns the number of a connection's file. The system gives the lowest that is
// free, so as long as clients have none above a limit, all above it are for others.
func fileNumber(nc net.Conn) int {
	number := 0
	if c, ok := nc.(syscall.Conn); ok {
		if raw, err := c.SyscallConn(); err == nil {
			raw.Control(func(fd uintptr) { number = int(fd) }) //nolint:errcheck // a closed one is found out soon
		}
	}
	return number
}

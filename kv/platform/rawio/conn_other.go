//go:build !linux

package rawio

import "net"

// Conn returns nc.
func Conn(nc net.Conn) net.Conn { return nc }

// Exchange sends a request on a connection and reads what comes first of the answer.
func Exchange(nc net.Conn, request, answer []byte) (int, error) {
	if _, err := nc.Write(request); err != nil {
		return 0, err
	}
	return nc.Read(answer)
}

// Package password handles passwords: safe transmission, hashes for storage, and files that are reloaded on change.
package password

import (
	"errors"
	"net"
	"net/netip"
	"strings"
)

// ErrCleartext refuses to send a password unencrypted to another machine.
var ErrCleartext = errors.New("refusing to send the password to another machine without TLS: use --tls-ca FILE, " +
	"or --insecure on a trusted network")

// CheckSafeToSend returns ErrCleartext if a password sent to addr (host:port) could be read in transit. Call it before
// sending one.
func CheckSafeToSend(addr string, encrypted, insecure bool) error {
	if encrypted || insecure || isLoopback(addr) {
		return nil
	}
	return ErrCleartext
}

func isLoopback(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		host = strings.Trim(addr, "[]")
	}
	ip, err := netip.ParseAddr(host)
	return strings.EqualFold(host, "localhost") || err == nil && ip.Unmap().IsLoopback()
}

// Auth returns the command that logs in at a Redis port; without a name, the user default.
func Auth(user, secret string) []string {
	if user == "" { // Redis before version 6 knows no names
		return []string{"AUTH", secret}
	}
	return []string{"AUTH", user, secret}
}

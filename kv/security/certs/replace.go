package certs

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"time"
)

// checkReplacement returns an error if clients or peers would refuse next. A requirement that the current certificate does not meet
// either is not in use: a single node, for example, needs no certificate for clients. c.mu must be held.
//
// The errors do not contain the current time, because a node logs only an error that two checks have returned.
func (c *Credentials) checkReplacement(next *tls.Certificate) error {
	current, leaf, now := c.pair.Leaf, next.Leaf, time.Now()
	from, until := leaf.NotBefore.Format(time.RFC3339), leaf.NotAfter.Format(time.RFC3339)
	if now.Before(leaf.NotBefore) {
		return fmt.Errorf("the new certificate is not yet valid: it will be valid from %s to %s", from, until)
	}
	if now.After(leaf.NotAfter) {
		return fmt.Errorf("the new certificate has expired: it was valid from %s to %s", from, until)
	}
	for _, host := range c.hosts {
		if leaf.VerifyHostname(host) != nil && current.VerifyHostname(host) == nil {
			return fmt.Errorf("the new certificate is not valid for host %s", host)
		}
	}
	lastValid := now
	if now.After(current.NotAfter) {
		lastValid = current.NotAfter
	}
	loses := func(usage x509.ExtKeyUsage) bool {
		return !c.verifies(next, usage, now) && c.verifies(c.pair, usage, lastValid)
	}
	switch {
	case loses(x509.ExtKeyUsageAny):
		return errors.New("the new certificate cannot be verified against the CA certificates loaded at startup (--tls-ca)")
	case loses(x509.ExtKeyUsageServerAuth), loses(x509.ExtKeyUsageClientAuth):
		return errors.New("the new certificate must be valid for both server and client authentication")
	case !forNode(leaf) && forNode(current) && c.strict != nil && c.strict():
		return ErrNotForNode
	}
	return nil
}

// verifies reports whether a certificate, with the intermediates in its file, has a valid chain to one of the node's CAs.
func (c *Credentials) verifies(pair *tls.Certificate, usage x509.ExtKeyUsage, at time.Time) bool {
	opts := x509.VerifyOptions{Roots: c.roots, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{usage}, CurrentTime: at}
	for _, der := range pair.Certificate[1:] {
		intermediate, err := x509.ParseCertificate(der)
		if err != nil {
			return false
		}
		opts.Intermediates.AddCert(intermediate)
	}
	_, err := pair.Leaf.Verify(opts)
	return err == nil
}

// Package certs is the certificates that nodes and clients know each other by: reading
// them, again when they are renewed, and making them. One certificate authority is a
// cluster's: whoever has a certificate of it may be a node.
package certs

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"sync"

	"raftkv/kv/platform/descriptor"
	"raftkv/kv/platform/diskfile"
)

// Files are PEM files: a node's certificate and key, and the authority's certificate.
type Files struct{ Cert, Key, CA string }

// Given tells whether any of them is.
func (f Files) Given() bool { return f != Files{} }

// Credentials are a node's. Its certificate is read again when its files change, for
// connections from then on; the authority's is read once. Methods may be called from any
// goroutine.
type Credentials struct {
	files       Files
	roots       *x509.CertPool
	authorities []*x509.Certificate // in roots
	hosts       []string            // by which the node is reached

	mu      sync.Mutex
	pair    *tls.Certificate
	written [2]writing  // the certificate and the key that pair is made of
	failed  error       // why newer files are not read
	strict  func() bool // see Peers; nil before that call
}

// Load reads a node's files. All three are needed. A later certificate must stay valid for the hosts.
func Load(f Files, hosts ...string) (*Credentials, error) {
	if f.Cert == "" || f.Key == "" || f.CA == "" {
		return nil, errors.New("TLS takes --tls-cert, --tls-key and --tls-ca, all three; `raftkv cert` makes them")
	}
	roots, authorities, err := readAuthority(f.CA)
	if err != nil {
		return nil, err
	}
	c := &Credentials{files: f, roots: roots, authorities: authorities, hosts: hosts}
	if c.written, err = f.writings(); err != nil {
		return nil, err
	}
	if c.pair, err = f.read(); err != nil {
		return nil, err
	}
	return c, nil
}

func readAuthority(path string) (*x509.CertPool, []*x509.Certificate, error) {
	pem, err := descriptor.ReadFile(path)
	if err != nil {
		return nil, nil, err
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(pem) {
		return nil, nil, fmt.Errorf("%s holds no certificate", path)
	}
	return roots, parseAuthorities(pem), nil
}

func (f Files) read() (*tls.Certificate, error) {
	cert, errCert := descriptor.ReadFile(f.Cert)
	key, errKey := descriptor.ReadFile(f.Key)
	pair, err := tls.X509KeyPair(cert, key)
	err = cmp.Or(errCert, errKey, err)
	if err != nil {
		return nil, fmt.Errorf("certificate %s with key %s: %w", f.Cert, f.Key, err)
	}
	return &pair, nil
}

// writing tells one file that has stood at a path from all others. Their times do not: images and archives
// may give all files the same one. When its inode changed nobody can choose.
type writing struct {
	inode   uint64
	changed int64
}

func (f Files) writings() (out [2]writing, err error) {
	for i, path := range []string{f.Cert, f.Key} {
		inode, err := diskfile.Stat(path)
		if err != nil {
			return out, err
		}
		out[i] = writing{inode.Number, inode.Changed}
	}
	return out, nil
}

// certificate returns the newest usable certificate.
func (c *Credentials) certificate() *tls.Certificate {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failed = c.reload()
	return c.pair
}

// reload takes the certificate from the files if they have changed. Each call tries refused files again: they may be half
// replaced, or not valid yet. c.mu must be held.
func (c *Credentials) reload() error {
	written, err := c.files.writings()
	if err != nil || written == c.written {
		return err
	}
	pair, err := c.files.read()
	if err != nil {
		return err
	}
	if err := c.checkReplacement(pair); err != nil {
		return fmt.Errorf("certificate %s: %w", c.files.Cert, err)
	}
	c.pair, c.written = pair, written
	return nil
}

// Server is for listeners that clients connect to: Redis and HTTP. Clients need no
// certificate; they have a password.
func (c *Credentials) Server() *tls.Config {
	return &tls.Config{
		MinVersion:     tls.VersionTLS12,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return c.certificate(), nil },
	}
}

// Peers are for connections between nodes, at both ends: each must show a certificate of
// the authority, and while strict says so one that was made for a node.
func (c *Credentials) Peers(strict func() bool) (server, client *tls.Config) {
	c.mu.Lock()
	c.strict = strict
	c.mu.Unlock()
	verify := func(is tls.ConnectionState) error {
		if strict() && !forNode(is.PeerCertificates[0]) {
			return ErrNotForNode
		}
		return nil
	}
	server = c.Server()
	server.MinVersion, server.ClientAuth, server.ClientCAs = tls.VersionTLS13, tls.RequireAndVerifyClientCert, c.roots
	client = &tls.Config{
		MinVersion: tls.VersionTLS13, RootCAs: c.roots,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return c.certificate(), nil },
	}
	server.VerifyConnection, client.VerifyConnection = verify, verify
	return server, client
}

// ErrNotForNode is why a certificate of the authority is not enough between nodes.
var ErrNotForNode = errors.New("not a node certificate: the subject must contain OU=" + nodeUnit +
	"; renew the certificate with `raftkv cert --renew`")

// nodeUnit is the organizational unit in the subject of nodes' certificates.
const nodeUnit = "raftkv node"

func forNode(c *x509.Certificate) bool {
	return slices.Contains(c.Subject.OrganizationalUnit, nodeUnit)
}

// ForNode reports whether the certificate was made for a node. Those of earlier versions and of
// other authorities do not say so.
func (c *Credentials) ForNode() bool { return forNode(c.certificate().Leaf) }

// Client is for those who connect to nodes whose certificates are of the authority in
// the file ca.
func Client(ca string) (*tls.Config, error) {
	roots, _, err := readAuthority(ca)
	if err != nil {
		return nil, err
	}
	return &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots}, nil
}

package certs

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"raftkv/kv/platform/diskfile"
)

// How long what is made is valid.
const (
	authorityYears = 10
	nodeYears      = 2
)

// Names of the authority's files in a folder.
const (
	authorityCert = "ca.crt"
	authorityKey  = "ca.key"
)

// Authority can sign certificates.
type Authority struct {
	dir  string
	cert *x509.Certificate
	key  any
}

// LacksAuthority reports whether dir has no CA certificate.
func LacksAuthority(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, authorityCert))
	return errors.Is(err, fs.ErrNotExist)
}

// OpenAuthority reads the authority in dir, or makes one, with the folder. It tells
// whether it did. Unless overwrite is set it fails with ErrHalf if only the key is there.
func OpenAuthority(dir string, overwrite bool) (a *Authority, made bool, err error) {
	certPath, keyPath := filepath.Join(dir, authorityCert), filepath.Join(dir, authorityKey)
	if LacksAuthority(dir) {
		if err := spare(keyPath, certPath, overwrite); err != nil {
			return nil, false, err
		}
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return nil, false, err
		}
		made = true
		err = makePair(certPath, keyPath, &x509.Certificate{
			Subject: pkix.Name{CommonName: "raftkv certificate authority"}, NotAfter: time.Now().AddDate(authorityYears, 0, 0),
			IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
		}, nil)
	}
	if err != nil {
		return nil, false, err
	}
	pair, err := tls.LoadX509KeyPair(certPath, keyPath)
	if err != nil {
		return nil, false, fmt.Errorf("the certificate authority in %s: %w", dir, err)
	}
	return &Authority{dir: dir, cert: pair.Leaf, key: pair.PrivateKey}, made, nil
}

// ErrHalf: a key is there without its certificate, so nobody knows what else it is used for.
var ErrHalf = errors.New("is a key whose certificate is missing: put that back")

// spare fails with ErrHalf if there is a key that must not be replaced.
func spare(keyPath, certPath string, overwrite bool) error {
	if _, err := os.Lstat(keyPath); errors.Is(err, fs.ErrNotExist) || overwrite {
		return nil
	} else if err != nil {
		return err
	}
	return fmt.Errorf("%s %w as %s", keyPath, ErrHalf, certPath)
}

// Node makes a certificate for a node that is reached by any of hosts (names or IP
// addresses), and its key, and returns their files. Unless overwrite is set it fails with
// fs.ErrExist if both are there, and with ErrHalf if only the key is.
func (a *Authority) Node(hosts []string, overwrite bool) (Files, error) {
	return a.issue(hosts, overwrite, nodeUnit)
}

// Program is Node for another program, which is none.
func (a *Authority) Program(hosts []string, overwrite bool) (Files, error) {
	return a.issue(hosts, overwrite)
}

func (a *Authority) issue(hosts []string, overwrite bool, units ...string) (Files, error) {
	for _, h := range hosts {
		if err := checkHost(h); err != nil {
			return Files{}, err
		}
	}
	base := filepath.Join(a.dir, hosts[0])
	f := Files{Cert: base + ".crt", Key: base + ".key", CA: filepath.Join(a.dir, authorityCert)}
	if f.Cert == f.CA {
		return f, fmt.Errorf("a node cannot be called %s: that is the authority's file", hosts[0])
	}
	if _, err := os.Stat(f.Cert); err == nil && !overwrite {
		return f, fmt.Errorf("%s: %w", f.Cert, fs.ErrExist)
	}
	if err := spare(f.Key, f.Cert, overwrite); err != nil {
		return f, err
	}
	t := &x509.Certificate{
		Subject: pkix.Name{CommonName: hosts[0], OrganizationalUnit: units}, NotAfter: time.Now().AddDate(nodeYears, 0, 0),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	for _, h := range hosts {
		if ip := net.ParseIP(h); ip != nil {
			t.IPAddresses = append(t.IPAddresses, ip)
		} else {
			t.DNSNames = append(t.DNSNames, h)
		}
	}
	return f, makePair(f.Cert, f.Key, t, a)
}

// Verify returns an error unless existing files can stand for those that Node, or else Program, would make.
func (a *Authority) Verify(f Files, hosts []string, node bool) error {
	text, err := os.ReadFile(f.Cert) // the key may have moved to its host
	if err != nil {
		return err
	}
	block, _ := pem.Decode(text)
	if block == nil {
		return errors.New("is not a certificate")
	}
	cert, err := x509.ParseCertificate(block.Bytes)
	switch {
	case err != nil:
		return fmt.Errorf("is damaged: %w", err)
	case cert.CheckSignatureFrom(a.cert) != nil:
		return errors.New("another CA has signed it")
	case time.Now().After(cert.NotAfter):
		return errors.New("has expired")
	case slices.Contains(cert.Subject.OrganizationalUnit, nodeUnit) != node:
		return errors.New("was made with another setting of --program")
	}
	for _, host := range hosts {
		if cert.VerifyHostname(host) != nil {
			return fmt.Errorf("is not valid for %s", host)
		}
	}
	return nil
}

// checkHost refuses what is no host: it would be part of a path.
func checkHost(name string) error {
	if net.ParseIP(name) != nil {
		return nil
	}
	name, given := strings.TrimPrefix(name, "*."), name
	plain := func(r rune) bool {
		return r == '-' || r == '_' || r == '.' || '0' <= r && r <= '9' || 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z'
	}
	if strings.Trim(name, ".") == "" || name[0] == '.' || len(name) > 253 || strings.ContainsFunc(name, func(r rune) bool { return !plain(r) }) {
		return fmt.Errorf("%q is not a host: give a name such as db1.example.com, or an IP address, without a port", given)
	}
	return nil
}

// makePair writes a certificate and its key, signed by the authority or by itself.
func makePair(certPath, keyPath string, t *x509.Certificate, by *Authority) error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	if t.SerialNumber, err = rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127)); err != nil {
		return err
	}
	t.NotBefore = time.Now().Add(-time.Hour) // clocks differ
	signer, signerKey := t, any(key)
	if by != nil {
		signer, signerKey = by.cert, by.key
	}
	cert, err := x509.CreateCertificate(rand.Reader, t, signer, key.Public(), signerKey)
	if err != nil {
		return err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	if err := writePEM(keyPath, "PRIVATE KEY", private, 0o600); err != nil {
		return err
	}
	return writePEM(certPath, "CERTIFICATE", cert, 0o644)
}

// writePEM writes a file, all or nothing: nodes may be reading it.
func writePEM(path, kind string, bytes []byte, mode fs.FileMode) error {
	return diskfile.Write(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: bytes}), mode)
}

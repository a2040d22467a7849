package certs

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// install replaces the files with a certificate for db1.example.com that is valid for a day, unless change alters that.
func install(t *testing.T, f Files, by *Authority, change func(*x509.Certificate)) {
	t.Helper()
	template := &x509.Certificate{
		Subject: pkix.Name{OrganizationalUnit: []string{nodeUnit}}, DNSNames: []string{"db1.example.com"}, NotAfter: time.Now().AddDate(0, 0, 1),
	}
	if change != nil {
		change(template)
	}
	must(t, makePair(f.Cert, f.Key, template, by))
}

func appendCA(t *testing.T, path string, a *Authority) {
	t.Helper()
	first, err := os.ReadFile(path)
	second, err2 := os.ReadFile(filepath.Join(a.dir, authorityCert))
	must(t, errors.Join(err, err2, os.WriteFile(path, append(first, second...), 0o600)))
}

func loadNode(t *testing.T, f Files, strict bool) *Credentials {
	t.Helper()
	c, err := Load(f, "db1.example.com", "never-certified.example.com")
	must(t, err)
	c.Peers(func() bool { return strict })
	return c
}

// wantReload checks that the node serves the certificate in its files if refusal is empty, and otherwise that it does not.
func wantReload(t *testing.T, c *Credentials, refusal string) {
	t.Helper()
	onDisk, err := c.files.read()
	must(t, err)
	served, err := c.Server().GetCertificate(nil)
	must(t, err)
	taken, failed := served.Leaf.Equal(onDisk.Leaf), c.State().Failed
	if taken != (refusal == "") || taken != (failed == nil) || !taken && !strings.Contains(failed.Error(), refusal) {
		t.Errorf("taken: %v, error: %v; want the refusal %q", taken, failed, refusal)
	}
}

func onlyFor(usage x509.ExtKeyUsage) func(*x509.Certificate) {
	return func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{usage} }
}

func withoutNodeUnit(c *x509.Certificate) { c.Subject = pkix.Name{CommonName: "program"} }

func TestUnusableCertificateIsNotTaken(t *testing.T) {
	a, f := made(t)
	c := loadNode(t, f, true)
	for refusal, change := range map[string]func(*x509.Certificate){
		"not valid for host db1.example.com": func(c *x509.Certificate) { c.DNSNames = []string{"db2.example.com"} },
		"certificate has expired":            func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) },
		"server and":                         onlyFor(x509.ExtKeyUsageClientAuth),
		"and client authentication":          onlyFor(x509.ExtKeyUsageServerAuth),
		"not a node certificate":             withoutNodeUnit,
	} {
		install(t, f, a, change)
		wantReload(t, c, refusal)
	}
	install(t, f, a, nil)
	wantReload(t, c, "")
}

func TestReplacementMeetsOnlyTheRequirementsInUse(t *testing.T) {
	a, f := made(t)
	c := loadNode(t, f, false)
	install(t, f, a, withoutNodeUnit)
	wantReload(t, c, "")

	install(t, f, a, onlyFor(x509.ExtKeyUsageServerAuth)) // sufficient for a single node
	c = loadNode(t, f, true)
	install(t, f, a, onlyFor(x509.ExtKeyUsageServerAuth))
	wantReload(t, c, "")
}

func TestReplacementByAnotherCA(t *testing.T) {
	old, f := made(t)
	next, _ := made(t)
	before := loadNode(t, f, true)
	appendCA(t, f.CA, next)
	restarted := loadNode(t, f, true)
	install(t, f, next, nil)
	wantReload(t, before, "--tls-ca")
	wantReload(t, restarted, "")

	dir := t.TempDir()
	must(t, makePair(filepath.Join(dir, authorityCert), filepath.Join(dir, authorityKey), &x509.Certificate{
		Subject: pkix.Name{CommonName: "intermediate"}, NotAfter: time.Now().AddDate(1, 0, 0), IsCA: true, BasicConstraintsValid: true,
	}, old))
	intermediate, _, err := OpenAuthority(dir, false)
	must(t, err)
	install(t, f, intermediate, nil)
	wantReload(t, before, "--tls-ca")
	appendCA(t, f.Cert, intermediate)
	wantReload(t, before, "")
}

// Each synctest bubble begins at the same time, so the first one acts as a CA whose clock is ahead.
func TestEarlyCertificateIsTakenOnceItIsValid(t *testing.T) {
	var c *Credentials
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		a, _, err := OpenAuthority(dir, false)
		must(t, err)
		f, err := a.Node([]string{"db1.example.com"}, false)
		must(t, err)
		c = loadNode(t, f, true)
		time.Sleep(3 * time.Hour)
		install(t, f, a, nil)
	})
	synctest.Test(t, func(t *testing.T) {
		wantReload(t, c, "certificate is not yet valid")
		time.Sleep(3 * time.Hour)
		wantReload(t, c, "")
	})
}

func TestExpiredCertificateIsReplacedOnlyByAUsableOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, f := made(t)
		other, _ := made(t)
		c := loadNode(t, f, true)
		time.Sleep(time.Until(c.State().Ends) + time.Hour)
		install(t, f, other, nil)
		wantReload(t, c, "--tls-ca")
		install(t, f, a, nil)
		wantReload(t, c, "")
	})
}

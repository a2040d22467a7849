//go:build long && linux

package containers

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"raftkv/tests/cluster"
)

// The ports are fixed, because each test has a network namespace of its own.
const (
	etcdURL     = "http://127.0.0.1:19379"
	etcdPeerURL = "http://127.0.0.1:19380"
	apiPort     = "19443"
	apiURL      = "https://127.0.0.1:" + apiPort
	namespace   = "namespaces/default/"
)

const kubeconfig = `
apiVersion: v1
kind: Config
current-context: test
contexts: [{name: test, context: {cluster: test, user: test}}]
clusters: [{name: test, cluster: {server: "` + apiURL + `", insecure-skip-tls-verify: true}}]
users: [{name: test, user: {token: %s}}]
`

// No provisioner binds the claims, so the scheduler must not wait for that.
const schedulerConfig = `
apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
clientConnection: {kubeconfig: kubeconfig}
leaderElection: {leaderElect: false}
profiles:
  - plugins: {multiPoint: {disabled: [{name: VolumeBinding}, {name: VolumeZone}, {name: NodeVolumeLimits}]}}
`

const laptop = `{"metadata": {"name": "laptop", "labels": {"kubernetes.io/hostname": "laptop"}},
	"status": {"capacity": {"cpu": "2", "memory": "4Gi", "pods": "10"}}}`

// unverified accepts any certificate, as the kubelet's probes do.
var unverified = &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}} //nolint:gosec // the test's own servers

// controlPlane is a real Kubernetes without a kubelet.
type controlPlane struct{ dir, token string }

func startControlPlane(t *testing.T) controlPlane {
	t.Helper()
	c := controlPlane{t.TempDir(), rand.Text()}
	cluster.Must(t, "cert", "--dir="+c.dir, "api")
	check(t, writeFile(c.dir+"/tokens", c.token+",test,1,system:masters\n", 0o600))
	check(t, writeFile(c.dir+"/kubeconfig", fmt.Sprintf(kubeconfig, c.token), 0o600))
	check(t, writeFile(c.dir+"/scheduler.yaml", schedulerConfig, 0o600))
	c.start(t, "etcd", "--unsafe-no-fsync", "--listen-client-urls="+etcdURL, "--advertise-client-urls="+etcdURL,
		"--listen-peer-urls="+etcdPeerURL, "--initial-advertise-peer-urls="+etcdPeerURL, "--initial-cluster=default="+etcdPeerURL)
	c.start(t, "kube-apiserver", "--etcd-servers="+etcdURL, "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1",
		"--secure-port="+apiPort, "--cert-dir=.", "--endpoint-reconciler-type=none", "--service-cluster-ip-range=127.0.9.0/24",
		"--token-auth-file=tokens", "--service-account-issuer=https://localhost", "--service-account-key-file=api.crt",
		"--service-account-signing-key-file=api.key", "--disable-admission-plugins=ServiceAccount,TaintNodesByCondition")
	cluster.Eventually(t, "the API server", func() error {
		return c.call(http.MethodPatch, namespace, `{"metadata": {"labels": {"pod-security.kubernetes.io/enforce": "restricted"}}}`, nil)
	})
	check(t, c.call(http.MethodPost, "nodes", laptop, nil))
	c.start(t, "kube-controller-manager", "--kubeconfig=kubeconfig", "--controllers=statefulset,pvc-protection",
		"--leader-elect=false", "--secure-port=0", "--flex-volume-plugin-dir=flex")
	c.start(t, "kube-scheduler", "--config=scheduler.yaml", "--secure-port=0")
	return c
}

// start runs a program until the test ends.
func (c controlPlane) start(t *testing.T, program string, args ...string) {
	t.Helper()
	var output bytes.Buffer
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = c.dir, []string{"HOME=" + c.dir}, &output, &output
	check(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // Wait reports an earlier end
		if err := cmd.Wait(); t.Failed() {
			t.Logf("%s: %v\n%s", program, err, tail(output.Bytes()))
		}
	})
}

// call sends a request to the core API, and decodes the reply unless result is nil.
func (c controlPlane) call(method, path, body string, result any) error {
	request, err := http.NewRequest(method, apiURL+"/api/v1/"+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+c.token)
	request.Header.Set("Content-Type", "application/json")
	if method == http.MethodPatch {
		request.Header.Set("Content-Type", "application/merge-patch+json")
	}
	response, err := (&http.Client{Transport: unverified, Timeout: time.Minute}).Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	reply, err := io.ReadAll(response.Body)
	if response.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("%s %s: %s", method, path, reply)
	}
	if err != nil || result == nil {
		return err
	}
	return json.Unmarshal(reply, result)
}

func (c controlPlane) get(path string, result any) error {
	return c.call(http.MethodGet, namespace+path, "", result)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func tail(text []byte) []byte { return text[max(0, len(text)-1500):] }

// writeFile replaces a file atomically.
func writeFile(path, text string, mode os.FileMode) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(path+".new", []byte(text), mode); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}

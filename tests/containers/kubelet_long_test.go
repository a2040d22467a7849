//go:build long && linux

package containers

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"raftkv/kv/platform/timing"
)

const pollInterval = 250 * time.Millisecond

// kubelet stands in for the kubelet, DNS and the Service. It runs each scheduled pod as a process with a new loopback
// address. It restarts nothing: a pod that exits or is not live fails the test.
type kubelet struct {
	api controlPlane
	dir string
	ctx context.Context // ends with the test, or at the first failure

	mu        sync.Mutex
	endpoints map[string]endpoint // by host name
}

type endpoint struct {
	ip, root string
	ready    bool
}

func startKubelet(t *testing.T, api controlPlane) *kubelet {
	ctx, cancel := context.WithCancel(t.Context())
	k := &kubelet{api: api, dir: t.TempDir(), ctx: ctx, endpoints: make(map[string]endpoint)}
	report := func(subject string, err error) {
		if err != nil && ctx.Err() == nil {
			t.Errorf("%s: %v", subject, err)
			cancel()
		}
	}
	var running sync.WaitGroup
	running.Go(func() {
		for started := make(map[string]bool); ctx.Err() == nil; timing.Pause(ctx, pollInterval) {
			var list struct{ Items []*pod }
			report("list the pods", api.get("pods", &list))
			for _, p := range list.Items {
				if p.Spec.NodeName != "" && !started[p.Metadata.UID] {
					started[p.Metadata.UID] = true
					ip := fmt.Sprint("127.0.1.", len(started))
					running.Go(func() { report(p.Metadata.Name, k.runPod(p, ip)) })
				}
			}
		}
	})
	t.Cleanup(func() {
		cancel()
		running.Wait()
		logs, _ := filepath.Glob(k.dir + "/*.log")
		for _, path := range logs {
			if text, err := os.ReadFile(path); err == nil && t.Failed() {
				t.Logf("%s:\n%s", filepath.Base(path), tail(text))
			}
		}
	})
	return k
}

// runPod runs a pod until it is deleted.
func (k *kubelet) runPod(p *pod, ip string) error {
	root, err := k.makeRoot(p)
	if err != nil {
		return err
	}
	at := endpoint{ip: ip, root: root}
	cmd, err := k.command(p, root, ip)
	if err := errors.Join(err, k.publish(p, at)); err != nil {
		return err
	}
	log, err := os.Create(filepath.Join(k.dir, p.Metadata.Name+".log"))
	if err != nil {
		return err
	}
	defer log.Close()
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		return err
	}
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()
	if err := k.probeUntilDeleted(p, at, exited); err != nil {
		return errors.Join(err, cmd.Process.Kill(), <-exited)
	}
	grace := time.AfterFunc(seconds(p.Spec.TerminationGracePeriodSeconds), func() { _ = cmd.Process.Kill() })
	defer grace.Stop()
	if err := errors.Join(cmd.Process.Signal(syscall.SIGTERM), k.publish(p, at), <-exited); err != nil {
		return err
	}
	return k.api.call(http.MethodDelete, namespace+"pods/"+p.Metadata.Name, `{"gracePeriodSeconds": 0}`, nil)
}

func (k *kubelet) probeUntilDeleted(p *pod, at endpoint, exited <-chan error) error {
	c := &p.Spec.Containers[0]
	for ; k.ctx.Err() == nil; timing.Pause(k.ctx, pollInterval) {
		var current pod
		if err := k.api.get("pods/"+p.Metadata.Name, &current); err != nil || current.Metadata.DeletionTimestamp != "" {
			return err
		}
		live := &c.StartupProbe
		if live.passing {
			live = &c.LivenessProbe
			c.ReadinessProbe.run(c, at.ip)
		}
		if len(exited) > 0 || !live.run(c, at.ip) {
			return errors.New("the container has exited or is not live")
		}
		if at.ready != c.ReadinessProbe.passing {
			at.ready = !at.ready
			if err := k.publish(p, at); err != nil {
				return err
			}
		}
	}
	return k.ctx.Err()
}

// publish writes a pod's address into all hosts files, and reports its readiness. Go caches that file for five seconds,
// so names are late and stale, as with DNS.
func (k *kubelet) publish(p *pod, at endpoint) (err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.endpoints[p.Metadata.Name+"."+p.Spec.Subdomain+"."+p.Metadata.Namespace+".svc"] = at
	var hosts []byte
	for name, e := range k.endpoints {
		hosts = fmt.Appendln(hosts, e.ip, name)
	}
	for _, e := range k.endpoints {
		err = errors.Join(err, writeFile(e.root+"/etc/hosts", string(hosts), 0o644))
	}
	status := fmt.Sprintf(`{"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": %q, "lastTransitionTime": %q}]}}`,
		map[bool]string{true: "True", false: "False"}[at.ready], time.Now().Format(time.RFC3339))
	return errors.Join(err, k.api.call(http.MethodPatch, namespace+"pods/"+p.Metadata.Name+"/status", status, nil))
}

// ready returns the endpoints of the Service.
func (k *kubelet) ready() (ready []endpoint) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, e := range k.endpoints {
		if e.ready {
			ready = append(ready, e)
		}
	}
	return ready
}

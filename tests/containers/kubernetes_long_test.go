//go:build long && linux

package containers

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"raftkv/kv/platform/logline"
)

const (
	firstRelease = "67b85b9e" // 1.0.0, whose manifest has a ConfigMap
	lastRelease  = "a82de442" // 1.5.0, the newest one that runs beside it
)

func TestKubernetes(t *testing.T) {
	onKubernetes(t, nil, func(g *guide) {
		g.follow("Build the image")
		g.follow("Start")
		w := startWriter(t, g.kubelet, g.dir+"/certs/ca.crt")
		w.verify(t, 3)
		g.follow("Logs")
		if out := g.shell("kubectl logs raftkv-0 | logfilter - --topic leadership"); !strings.Contains(out, logline.Serves) {
			t.Errorf("the pod's output has no change of leader:\n%s", out)
		}
		for _, step := range []struct {
			section string
			pods    int
		}{{"Replace a volume", 3}, {"Restart", 3}, {"Scale up", 5}, {"Replace a volume", 5}, {"Scale down", 3}} {
			g.follow(step.section)
			w.verify(t, step.pods)
		}
		if volumes, err := os.ReadDir(g.kubelet.dir + "/roots"); len(volumes) != 7 {
			t.Errorf("five pods and two replacements have used %d volumes: %v", len(volumes), err)
		}
		keys := w.acknowledged()
		g.follow("Back up")
		restored := g.shell("raftkv up --nodes 1 --restore monday.backup --detach; raftkv backup - --format resp; raftkv down")
		for _, key := range keys {
			if !strings.Contains(restored, key) {
				t.Fatalf("the backup lacks %s", key)
			}
		}
	})
}

func TestKubernetesUpgrade(t *testing.T) {
	onKubernetes(t, []string{firstRelease, lastRelease}, func(g *guide) {
		g.shell(`old=$` + builtVariable + `/` + firstRelease + `
			mkdir -p "$KUBELET/registry/raftkv" && cp "$old/raftkv" "$KUBELET/registry/raftkv"
			cp "$old/docs/deploying/kubernetes.yaml" .
			# Its pods fit one machine only if that is larger and has no host name.
			kubectl patch node laptop --subresource=status -p '{"status": {"allocatable": {"cpu": "4", "memory": "8Gi"}}}'
			kubectl label node laptop kubernetes.io/hostname-
			sed -n 's/^#   //p' kubernetes.yaml | PATH=$old:$PATH sh -e
			kubectl rollout status statefulset/raftkv`)
		w := startWriter(t, g.kubelet, g.dir+"/certs/ca.crt")
		w.verify(t, 3)
		g.shell("PATH=$" + builtVariable + "/" + lastRelease + ":$PATH\n" + commandsOf(t, files+"kubernetes.md", "Build the image"))
		for _, section := range []string{"From the manifest of 1.0.0", "Replace a volume", "Upgrade"} {
			g.follow(section)
			w.verify(t, 3)
		}
		g.follow("Scale up")
		w.verify(t, 5)
	})
}

// onKubernetes runs a test of kubernetes.md in namespaces of its own.
func onKubernetes(t *testing.T, oldCommits []string, test func(*guide)) {
	t.Helper()
	need(t, "etcd kubernetes-server kubernetes-client", "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubectl")
	if inNamespaces(t, oldCommits) {
		test(newGuide(t))
	}
}

// guide runs the commands of kubernetes.md.
type guide struct {
	t       *testing.T
	kubelet *kubelet
	dir     string // stands for the folder of the source
	env     []string
}

func newGuide(t *testing.T) *guide {
	t.Helper()
	g := &guide{t: t, kubelet: startKubelet(t, startControlPlane(t)), dir: t.TempDir()}
	check(t, os.CopyFS(g.dir+"/docs/deploying", os.DirFS(files)))
	kubectl, err := exec.LookPath("kubectl")
	check(t, err)
	standIns, err := filepath.Abs("testdata")
	check(t, err)
	built := os.Getenv(builtVariable)
	g.env = []string{
		"PATH=" + standIns + ":" + built + ":" + os.Getenv("PATH"), "HOME=" + g.dir, builtVariable + "=" + built,
		"KUBECONFIG=" + g.kubelet.api.dir + "/kubeconfig", "KUBECTL=" + kubectl, "KUBELET=" + g.kubelet.dir,
	}
	return g
}

// follow runs the commands of a section as they are written.
func (g *guide) follow(section string) {
	g.t.Helper()
	began := time.Now()
	out := g.shell(commandsOf(g.t, files+"kubernetes.md", section))
	g.t.Logf("%s, %v:\n%s", section, time.Since(began).Round(time.Second), tail([]byte(out)))
}

func (g *guide) shell(script string) string {
	g.t.Helper()
	ctx, cancel := context.WithTimeout(g.kubelet.ctx, 3*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-euo", "pipefail", "-c", script)
	cmd.Dir, cmd.Env, cmd.WaitDelay = g.dir, g.env, time.Second
	out, err := cmd.CombinedOutput()
	if err != nil {
		g.t.Fatalf("%s\n%v\n%s", script, err, tail(out))
	}
	return string(out)
}

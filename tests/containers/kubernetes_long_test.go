//go:build long && linux

package containers

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"raftkv/kv/platform/logline"
)

const (
	// firstRelease is the commit of 1.0.0, whose manifest has a ConfigMap.
	firstRelease = "67b85b9e"
	// builtVariable names the folder of the programs, once a test runs in its namespaces.
	builtVariable = "RAFTKV_TEST_CONTAINER_PROGRAMS"
)

func TestKubernetes(t *testing.T) {
	inNamespaces(t, "", func(g *guide) {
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
	inNamespaces(t, firstRelease, func(g *guide) {
		g.shell(`old=$` + builtVariable + `/old
			mkdir -p "$KUBELET/registry/raftkv" && cp "$old/raftkv" "$KUBELET/registry/raftkv"
			cp "$old/docs/deploying/kubernetes.yaml" .
			# Its pods fit one machine only if that is larger and has no host name.
			kubectl patch node laptop --subresource=status -p '{"status": {"allocatable": {"cpu": "4", "memory": "8Gi"}}}'
			kubectl label node laptop kubernetes.io/hostname-
			sed -n 's/^#   //p' kubernetes.yaml | PATH=$old:$PATH sh -e
			kubectl rollout status statefulset/raftkv`)
		w := startWriter(t, g.kubelet, g.dir+"/certs/ca.crt")
		w.verify(t, 3)
		for _, section := range []string{"Build the image", "From the manifest of 1.0.0", "Replace a volume", "Upgrade"} {
			g.follow(section)
			w.verify(t, 3)
		}
		g.follow("Scale up")
		w.verify(t, 5)
	})
}

// inNamespaces builds the programs, also those of oldCommit if given, and runs the test again in a child process. That
// has a network with only loopback, and a PID namespace, so that no process outlives it.
func inNamespaces(t *testing.T, oldCommit string, test func(*guide)) {
	t.Helper()
	if os.Getenv(builtVariable) != "" {
		test(newGuide(t))
		return
	}
	for _, program := range []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubectl"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("NOT TRIED, the manifest: %s is missing. Run `micromamba create -p DIR -c conda-forge etcd kubernetes-server "+
				"kubernetes-client`, and add DIR/bin to PATH", program)
		}
	}
	unshare := []string{"--net", "--pid", "--mount-proc", "--kill-child", "sh", "-ec", `ip link set lo up; "$@"; exit`, "sh"}
	if out, err := exec.Command("unshare", append(unshare, "true")...).CombinedOutput(); err != nil {
		t.Skipf("NOT TRIED, the manifest: it needs root, unshare and iproute2: %v: %s", err, out)
	}
	built := t.TempDir()
	build(t, source, built)
	if oldCommit != "" {
		unpack := exec.Command("sh", "-c", `git -C "$0" archive --prefix=old/ "$1" | tar -xC "$2"`, source, oldCommit, built)
		if out, err := unpack.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		build(t, built+"/old", built+"/old")
	}
	child := exec.CommandContext(t.Context(), "unshare", append(unshare, os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$")...)
	child.Env = append(os.Environ(), builtVariable+"="+built, "RAFTKV_TEST_PROGRAMS="+built)
	child.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	out, err := child.CombinedOutput()
	t.Log(strings.ReplaceAll("\n"+string(out), "\n", "\n| "))
	check(t, err)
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
	page, err := os.ReadFile(files + "kubernetes.md")
	check(g.t, err)
	block := regexp.MustCompile("(?s)\n## " + regexp.QuoteMeta(section) + "\n.*?```sh\n(.*?)```").FindSubmatch(page)
	if block == nil {
		g.t.Fatalf("kubernetes.md has no commands under %q", section)
	}
	began := time.Now()
	out := g.shell(string(block[1]))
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

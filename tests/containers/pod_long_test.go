//go:build long && linux

package containers

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"raftkv/kv/admin/localcluster"
)

type metadata struct{ Name, Namespace, UID, DeletionTimestamp string }

// pod has the fields of a Kubernetes pod that the stand-in for the kubelet uses.
type pod struct {
	Metadata metadata
	Spec     struct {
		NodeName, Subdomain           string
		TerminationGracePeriodSeconds int
		SecurityContext               struct{ RunAsUser, RunAsGroup, FSGroup int }
		Containers                    [1]container
		Volumes                       []volume
	}
}

type volume struct {
	Name                  string
	PersistentVolumeClaim struct{ ClaimName string }
	ConfigMap             struct{ Name string }
	Secret                struct {
		SecretName  string
		DefaultMode os.FileMode
	}
}

type container struct {
	Image, ImagePullPolicy string
	Args                   []string
	Env                    []struct {
		Name, Value string
		ValueFrom   struct{ FieldRef struct{ FieldPath string } }
	}
	Ports []struct {
		Name          string
		ContainerPort int
	}
	VolumeMounts                                []struct{ Name, MountPath string }
	StartupProbe, LivenessProbe, ReadinessProbe probe
}

type probe struct {
	HTTPGet                                         struct{ Scheme, Port, Path string }
	PeriodSeconds, TimeoutSeconds, FailureThreshold int

	due      time.Time
	failures int
	passing  bool
}

func seconds(n int) time.Duration { return time.Duration(n) * time.Second }

// run probes the container if that is due. It returns false if the failures have reached the threshold.
func (p *probe) run(c *container, ip string) bool {
	for _, port := range c.Ports {
		if port.Name != p.HTTPGet.Port || time.Now().Before(p.due) {
			continue
		}
		p.due = time.Now().Add(seconds(p.PeriodSeconds))
		p.failures++
		client := http.Client{Transport: unverified, Timeout: seconds(p.TimeoutSeconds)}
		if response, err := client.Get(fmt.Sprint(p.HTTPGet.Scheme, "://", ip, ":", port.ContainerPort, p.HTTPGet.Path)); err == nil {
			response.Body.Close()
			if response.StatusCode == http.StatusOK {
				p.failures, p.passing = 0, true
			}
		}
	}
	p.passing = p.passing && p.failures < p.FailureThreshold
	return p.failures < p.FailureThreshold
}

// makeRoot returns the pod's root folder, with its image and volumes. Each claim has one, so a new claim begins empty.
func (k *kubelet) makeRoot(p *pod) (string, error) {
	var claim struct{ Metadata metadata }
	volumes := make(map[string]volume)
	for _, v := range p.Spec.Volumes {
		volumes[v.Name] = v
		if name := v.PersistentVolumeClaim.ClaimName; name != "" {
			if err := k.api.get("persistentvolumeclaims/"+name, &claim); err != nil {
				return "", err
			}
		}
	}
	root, c := filepath.Join(k.dir, "roots", claim.Metadata.UID), &p.Spec.Containers[0]
	err := writeFile(root+"/etc/nsswitch.conf", "hosts: files\n", 0o644)
	for _, m := range c.VolumeMounts {
		err = errors.Join(err, k.mount(volumes[m.Name], root+m.MountPath, p.Spec.SecurityContext.FSGroup))
	}
	store := "images"
	if c.ImagePullPolicy == "Always" {
		store = "registry"
	}
	if out, failed := exec.Command("cp", "-Rf", filepath.Join(k.dir, store, c.Image)+"/.", root).CombinedOutput(); failed != nil {
		return "", fmt.Errorf("pull the image: %w: %s", failed, out)
	}
	return root, err
}

func (k *kubelet) mount(v volume, dir string, group int) (err error) {
	switch {
	case v.Secret.SecretName != "":
		var secret struct{ Data map[string][]byte }
		err = k.api.get("secrets/"+v.Secret.SecretName, &secret)
		for name, text := range secret.Data {
			err = errors.Join(err, writeFile(dir+"/"+name, string(text), v.Secret.DefaultMode), os.Chown(dir+"/"+name, 0, group))
		}
	case v.ConfigMap.Name != "":
		var settings struct{ Data map[string]string }
		err = k.api.get("configmaps/"+v.ConfigMap.Name, &settings)
		for name, text := range settings.Data {
			err = errors.Join(err, writeFile(dir+"/"+name, text, 0o644))
		}
	default:
		err = errors.Join(os.MkdirAll(dir, 0o755), os.Chown(dir, 0, group), os.Chmod(dir, 0o775|os.ModeSetgid))
	}
	return err
}

var variableReference = regexp.MustCompile(`\$\(\w+\)`)

// command returns the pod's process. It runs through a script that enters the pod, which testdata/kubectl uses too.
func (k *kubelet) command(p *pod, root, ip string) (*exec.Cmd, error) {
	values := map[string]string{"metadata.name": p.Metadata.Name, "metadata.namespace": p.Metadata.Namespace}
	expand := func(text string) string {
		return variableReference.ReplaceAllStringFunc(text, func(reference string) string { return values[reference] })
	}
	var env []string
	for _, e := range p.Spec.Containers[0].Env {
		value := expand(e.Value) + values[e.ValueFrom.FieldRef.FieldPath]
		values["$("+e.Name+")"] = value
		env = append(env, localcluster.ShellQuote(e.Name+"="+value))
	}
	script := fmt.Sprintf(`exec env -i %s "$(command -v chroot)" --userspec=%d:%d %s "$@"`,
		strings.Join(env, " "), p.Spec.SecurityContext.RunAsUser, p.Spec.SecurityContext.RunAsGroup, localcluster.ShellQuote(root))
	path := filepath.Join(k.dir, p.Metadata.Name+".sh")
	cmd := exec.Command("sh", path, "/raftkv")
	for _, arg := range p.Spec.Containers[0].Args {
		cmd.Args = append(cmd.Args, strings.Replace(expand(arg), "--listen=0.0.0.0", "--listen="+ip, 1))
	}
	return cmd, writeFile(path, script, 0o600)
}

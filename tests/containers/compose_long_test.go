//go:build long && linux

package containers

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"raftkv/tests/cluster"
)

// composeRelease is the commit of 1.3.0, whose Compose file publishes only n1 and has no host names.
const composeRelease = "f5e84b6d"

const inFolder = `cd source/docs/deploying; export REDISCLI_AUTH=$(cat secret/password); `

// says runs commands in the folder of compose.yaml, and checks their output.
func (e *engine) says(script string, texts ...string) string {
	e.t.Helper()
	out := e.shell(inFolder + script)
	for _, text := range texts {
		if !strings.Contains(out, text) {
			e.t.Fatalf("%s\nsays nothing of %q:\n%s", script, text, out)
		}
	}
	return out
}

// saysSoon is says for a state that the cluster needs time to reach.
func (e *engine) saysSoon(script, text string) {
	e.t.Helper()
	cluster.Eventually(e.t, script, func() error {
		if out, err := e.try(inFolder + script); err != nil || !strings.Contains(out, text) {
			return errors.Join(err, fmt.Errorf("want %q in: %s", text, out))
		}
		return nil
	})
}

// post is the command that sends an action to a page.
func post(port int, password, action, body string) string {
	return fmt.Sprintf(`curl -sS -w ' status %%{http_code}' -u ":%s" -H 'Content-Type: application/json' -d '%s' http://127.0.0.1:%d/page/%s`,
		password, body, port, action)
}

func TestCompose(t *testing.T) {
	onEngine(t, composeRelease, func(e *engine) {
		out := e.shell("cd source; " + commandsOf(t, files+"../deploying.md", "Containers"))
		t.Log(out)
		if _, why, _ := strings.Cut(out, "\nhello\n"); !strings.Contains(why, "n1 crashed") {
			t.Error("the key is not read, or logfilter does not name the kill")
		}
		if logs := e.says("docker compose logs"); strings.Contains(logs, "chmod") {
			t.Errorf("the nodes advise a change that locks them out:\n%s", logs)
		}
		e.says("docker run --rm $(for n in n1 n2 n3; do echo -v deploying_$n:/$n:ro; done) "+
			"--entrypoint /logfilter raftkv:local --why /n1 /n2 /n3", "n1 crashed")
		checkPage(e)
		checkDockerFaults(e)
		e.saysSoon("docker compose exec n2 /raftkv doctor", "ok")
		e.says("docker compose exec n2 /raftkv report && docker compose exec n2 /raftkv backup monday.backup")
		e.says("docker compose down -v")
		checkImage(e)
		checkUpgrade(e)
	})
}

func checkPage(e *engine) {
	const password = "$REDISCLI_AUTH"
	e.says(`curl -sN -u ":$REDISCLI_AUTH" http://127.0.0.1:8002/page/scene >/dev/null 2>&1 & echo $! >../viewer`)
	e.says(post(8002, password, "command", `{"line": "SET a 1"}`), "OK", "status 200")
	e.saysSoon(post(8002, password, "write", `{"line": "SET b 1"}`), "status 200") // it needs the viewer's first scene
	e.says(post(8002, "wrong", "press/distance", "{}"), "status 401")
	e.saysSoon(post(8002, password, "press/distance", "{}"), "status 200")
	e.saysSoon("docker compose exec n2 /raftkv fault list", "delay 20ms")
	e.says(post(8002, password, "command", `{"line": "heal"}`), "healed")
	e.says(post(8002, password, "traffic", `{"on": true}`), "status 200")
	e.saysSoon("(( $(redis-cli -p 6003 dbsize) > 3 )) && echo written", "written")
	e.says("kill $(cat ../viewer)")
}

// checkDockerFaults writes a key during each fault, and reads it at the node that has returned.
func checkDockerFaults(e *engine) {
	for _, fault := range [][2]string{
		{"docker pause deploying-n2-1", "docker unpause deploying-n2-1"},
		{"docker network disconnect deploying_default deploying-n2-1", "docker network connect deploying_default deploying-n2-1"},
	} {
		e.says(fault[0])
		e.saysSoon(fmt.Sprintf("redis-cli -p 6003 set fault '%s'", fault[0]), "OK")
		e.says(fault[1])
		e.saysSoon("docker compose exec n1 /raftkv node health --ready --addr n1:8001,n2:8001,n3:8001", "n2:8001 is ready")
		e.saysSoon("redis-cli -p 6002 get fault", fault[0])
	}
}

// checkImage runs the image without Compose.
func checkImage(e *engine) {
	said := e.says("! docker run --rm raftkv:local", "serve --data=/data")
	example := regexp.MustCompile(`serve --data=/data.*`).FindString(said)
	e.says("docker run -d --name single -p 127.0.0.1:7001:7001 raftkv:local " + example)
	e.saysSoon("unset REDISCLI_AUTH; redis-cli -p 7001 set a 1", "OK")
	e.says("docker rm -fv single")
	e.says(`mkdir ../mounted; ! docker run --rm -v "$PWD/../mounted:/data" raftkv:local `+example, "chown -R 10001")

	e.says(commandsOf(e.t, files+"../laptop.md", "Containers and virtual machines"))
	e.saysSoon(post(8000, "SECRET", "command", `{"line": "SET a 1"}`), "OK")
	e.says(post(8000, "SECRET", "scenario", `{"text": "failover"}`), "status 200")
	e.says("docker rm -fv raftkv")
	e.says("docker run --rm raftkv:local run failover")
	e.says("docker run --rm raftkv:local demo --chapter 1 --pace auto")
}

// checkUpgrade opens the volumes of the earlier release's files with today's.
func checkUpgrade(e *engine) {
	e.shell(`old=$` + builtVariable + `/` + composeRelease + `
		docker tag golang:1.27 golang:1.26
		mkdir "$old/programs" && cp "$old"/{raftkv,logfilter} "$old/programs" && cp -a source/docs/deploying/secret "$old/docs/deploying"
		cd "$old/docs/deploying" && docker compose build n1 && docker compose up --wait
		REDISCLI_AUTH=$(cat secret/password) redis-cli -p 6001 set release earlier && docker compose down`)
	e.says("docker compose up --build --wait && redis-cli -p 6003 get release", "earlier")
}

package main

import (
	"encoding/json"
	"io"

	"raftkv/kv/admin/localcluster"
)

// addresses is the output of `up --json`, and the value of RAFTKV_CLUSTER under `exec`.
type addresses struct {
	Data     string          `json:"data"`
	RedisURL string          `json:"redis_url"` // of the first node, for clients without cluster support
	HTTPURL  string          `json:"http_url"`
	Nodes    []nodeAddresses `json:"nodes"`
}

type nodeAddresses struct {
	ID         string `json:"id"`
	Standalone string `json:"standalone"`
	Redis      string `json:"redis"`
	HTTP       string `json:"http"`
	Peer       string `json:"peer"`
	PID        int    `json:"pid"`
}

func addressesOf(c *localcluster.Cluster) (addresses, error) {
	nodes, err := c.Nodes()
	a := addresses{Data: c.Dir()}
	for _, n := range nodes {
		a.Nodes = append(a.Nodes, nodeAddresses{n.ID, n.Standalone, n.Redis, n.HTTP, n.Peer, n.PID})
	}
	if len(nodes) > 0 {
		a.RedisURL, a.HTTPURL = "redis://"+nodes[0].Standalone, "http://"+nodes[0].HTTP
	}
	return a, err
}

// printAddresses writes the JSON of --json, if that is set.
func (o *upOptions) printAddresses(c *localcluster.Cluster) error {
	if !o.json {
		return nil
	}
	a, err := addressesOf(c)
	if err != nil {
		return err
	}
	return json.NewEncoder(o.stdout).Encode(a)
}

// textOutput returns the writer for text. With --json, standard output has nothing but the JSON.
func (o *upOptions) textOutput(stdout, stderr io.Writer) io.Writer {
	if o.stdout = stdout; o.json {
		return stderr
	}
	return stdout
}

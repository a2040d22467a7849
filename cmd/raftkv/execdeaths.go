package main

import (
	"errors"
	"fmt"
	"io"

	"raftkv/kv/admin/localcluster"
)

// judgeDeaths reports the nodes that have died without a fault. It returns the outcome of exec: that of its command,
// unless that has passed in spite of them.
func judgeDeaths(c *localcluster.Cluster, outcome error, stderr io.Writer) error {
	deaths, err := c.Deaths()
	for _, d := range deaths {
		fmt.Fprintln(stderr, "raftkv:", d)
	}
	switch {
	case outcome != nil:
		return outcome
	case len(deaths) > 0:
		return errors.New("the command has passed, but a node has died; --keep keeps its logs, and 'raftkv fault kill' kills one on purpose")
	}
	return err
}

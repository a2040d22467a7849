package main

import (
	"errors"
	"fmt"
	"io"

	"raftkv/kv/admin/localcluster"
)

// judgeDeaths reports the nodes that died without an injected fault. It returns the command's outcome, or an error if the
// command passed although a node died.
func judgeDeaths(c *localcluster.Cluster, outcome error, stderr io.Writer) error {
	deaths, err := c.Deaths()
	for _, d := range deaths {
		fmt.Fprintln(stderr, "raftkv:", d)
	}
	switch {
	case outcome != nil:
		return outcome
	case len(deaths) > 0:
		return errors.New("the command succeeded, but a node died unexpectedly: rerun with --keep to keep its logs. " +
			"To kill a node on purpose, use 'raftkv node kill'")
	}
	return err
}

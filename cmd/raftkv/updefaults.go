package main

import (
	"slices"

	"raftkv/kv/admin/localcluster"
)

// The nodes of a local cluster share one disk, so they keep less than those of `raftkv serve`.
const (
	localHistory     = 128 << 20
	localLogFileSize = 8 << 20
)

// create records a new cluster.
func (o *upOptions) create(c *localcluster.Cluster) error {
	spec := o.spec
	spec.Flags = append(slices.Clone(spec.Flags), o.fixed...)
	if err := c.Create(spec); err != nil {
		return err
	}
	if begun, err := c.Begun(); begun || err != nil {
		return err // only cluster.json was lost, and the nodes keep their history
	}
	return c.AddFlags([]string{"--history=" + o.history.String(), "--log-file-size=" + o.logSize.String()})
}

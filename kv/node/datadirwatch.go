package node

import (
	"context"
	"fmt"
	"time"
)

// dataDirCheckInterval is how often the node checks that it still runs on the folder that it has locked.
const dataDirCheckInterval = time.Second

// watchDataDir stops the node if its data folder is deleted, moved or replaced. Writes to the open files would still succeed, but
// a restart would not find them. The event log and the trace are only opened again.
func (n *Node) watchDataDir(ctx context.Context) {
	for range n.pulse.Ticks(ctx, dataDirCheckInterval) {
		if err := n.checkDataDir(); err != nil {
			n.fail(fmt.Errorf("the data folder %s was deleted or moved, or its files were replaced, while the node was running (%w): "+
				"restart the node, after putting the folder back if it was moved. Use an empty folder only if this node's data is lost "+
				"and the other nodes are running", n.config.Dir, err))
			return
		}
		n.events.CheckFile()
		n.trace.CheckFile()
	}
}

// checkDataDir also checks the logs, because a person or a sync tool may replace only a part of the folder.
func (n *Node) checkDataDir() error {
	if err := n.lockCheck.Run(); err != nil {
		return err
	}
	for _, g := range n.cluster.Groups() {
		if err := g.CheckLogInPlace(); err != nil {
			return err
		}
	}
	return nil
}

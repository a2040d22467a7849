package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"
)

// dataDirCheckInterval is how often the node checks that its data folder still exists.
const dataDirCheckInterval = time.Second

// watchDataDir stops the node if its data folder is deleted or moved. Writes to the open files would still succeed, but
// a restart would not find them.
func (n *Node) watchDataDir(ctx context.Context) {
	for range n.pulse.Ticks(ctx, dataDirCheckInterval) {
		if _, err := os.Stat(n.lock.Name()); errors.Is(err, fs.ErrNotExist) {
			n.fail(fmt.Errorf("the data folder %s was deleted or moved while the node was running: put it back, "+
				"or restart the node with an empty folder to copy the data from the other nodes", n.config.Dir))
			return
		}
	}
}

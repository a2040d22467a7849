package cluster

import (
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"syscall"
	"testing"
)

// Ports lie below the range from which the system takes those of connections. Test
// processes of several packages run at the same time, and a node that was killed needs
// its ports again, so each process has blocks of its own: it holds a lock on a file for
// each, which ends with it.
const (
	firstPort     = 12000
	portsPerBlock = 100
	portBlocks    = 200
)

var ports struct {
	sync.Mutex
	next, end int        // what is left of the newest block
	held      []*os.File // the locks of all blocks
}

// FreePorts returns the first of n consecutive ports that nothing listens on, n being 100
// at most. No other test gets them.
func FreePorts(t testing.TB, n int) int {
	t.Helper()
	ports.Lock()
	defer ports.Unlock()
	for {
		if ports.next+n > ports.end {
			if err := claimBlock(); err != nil {
				t.Fatal(err)
			}
		}
		base := ports.next
		ports.next += n
		if portsAreFree(base, n) {
			return base
		}
	}
}

// claimBlock takes a block that no process has. It must be called with ports locked.
func claimBlock() error {
	for i := range portBlocks {
		block := (os.Getpid() + i) % portBlocks
		file, err := lockFile(fmt.Sprintf("raftkv-test-ports-%d.lock", block), syscall.LOCK_EX|syscall.LOCK_NB)
		if err != nil {
			continue
		}
		ports.held = append(ports.held, file)
		ports.next = firstPort + block*portsPerBlock
		ports.end = ports.next + portsPerBlock
		return nil
	}
	return errors.New("other tests have all ports from 12000 to 32000")
}

func portsAreFree(base, n int) bool {
	for port := base; port < base+n; port++ {
		l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err != nil {
			return false
		}
		l.Close()
	}
	return true
}

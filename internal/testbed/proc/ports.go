package proc

import (
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
)

// The ports are below 32768, from where Linux draws those of outgoing connections (ip_local_port_range), and above
// those of well-known services.
const (
	portFirst     = 12000
	portBlockSize = 50
	portBlocks    = 380 // the last block ends at 30,999
	// portQuarantine is how many released ports stay unused, so that a client left over from one test is unlikely to
	// reach the next test's cluster.
	portQuarantine = 200
)

// ports hands out loopback ports from blocks that this process holds until it ends.
var ports = struct {
	sync.Mutex
	anchors  []net.Listener // never closed: while it listens, its block belongs to this process
	next     int            // the next port to give out, 0 before the first block
	end      int            // the first port past the current block
	released []int          // by ReleasePort, oldest first
}{}

// FreePort returns a loopback TCP port on which nothing listens at this moment. No other process gets it from this
// function.
func FreePort() (int, error) {
	ports.Lock()
	defer ports.Unlock()
	for {
		port, err := nextPort()
		if err != nil {
			return 0, err
		}
		l, err := listenLoopback(port)
		if err != nil {
			continue // another program listens there
		}
		closeProbe(l)
		return port, nil
	}
}

// ReleasePort lets FreePort return a port again. Without it, a process that starts thousands of clusters would run out
// of ports.
func ReleasePort(port int) {
	ports.Lock()
	defer ports.Unlock()
	ports.released = append(ports.released, port)
}

// nextPort returns a port that belongs to this process. The caller holds the lock.
func nextPort() (int, error) {
	if len(ports.released) > portQuarantine {
		port := ports.released[0]
		ports.released = ports.released[1:]
		return port, nil
	}
	if ports.next == ports.end {
		if err := reserveBlock(); err != nil {
			return 0, err
		}
	}
	ports.next++
	return ports.next - 1, nil
}

// reserveBlock takes a free block. It begins to look at a random one, so that tests that start together don't all try
// the same blocks.
func reserveBlock() error {
	first := rand.IntN(portBlocks)
	for i := range portBlocks {
		base := portFirst + (first+i)%portBlocks*portBlockSize
		anchor, err := listenLoopback(base)
		if err != nil {
			continue
		}
		ports.anchors = append(ports.anchors, anchor)
		ports.next, ports.end = base+1, base+portBlockSize
		return nil
	}
	return fmt.Errorf("proc: no free block of ports in %d..%d", portFirst, portFirst+portBlocks*portBlockSize-1)
}

func listenLoopback(port int) (net.Listener, error) {
	return net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
}

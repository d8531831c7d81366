package faultnet

import (
	"net"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// Dialer returns the index of the member whose process dialed an accepted loopback connection. It returns −1 if no
// member holds the connection, and on systems other than Linux.
func Dialer(c *net.TCPConn, members []*proc.Member) int {
	var pids []int
	for _, m := range members {
		pids = append(pids, m.Pid())
	}
	return socketOwner(c.RemoteAddr().(*net.TCPAddr).Port, c.LocalAddr().(*net.TCPAddr).Port, pids)
}

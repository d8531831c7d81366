package faultnet

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

// socketOwner returns the index of the process that holds the loopback connection from one port to another, −1 if none
// of them does. The kernel lists connections with their inodes, and the file descriptors of a process with theirs
// (proc(5)).
func socketOwner(from, to int, pids []int) int {
	inode := socketInode(from, to)
	if inode == "" {
		return -1
	}
	want := "socket:[" + inode + "]"
	for i, pid := range pids {
		if pid == 0 {
			continue
		}
		dir := fmt.Sprintf("/proc/%d/fd", pid)
		entries, err := os.ReadDir(dir)
		if err != nil {
			continue // the process has ended
		}
		for _, e := range entries {
			if target, err := os.Readlink(filepath.Join(dir, e.Name())); err == nil && target == want {
				return i
			}
		}
	}
	return -1
}

// socketInode returns the inode of a connection from /proc/net/tcp, "" if it isn't there.
func socketInode(from, to int) string {
	local, remote := fmt.Sprintf("0100007F:%04X", from), fmt.Sprintf("0100007F:%04X", to)
	for line := range strings.Lines(readConnections()) {
		if !strings.Contains(line, local) {
			continue
		}
		// sl, local_address, rem_address, st, queues, timer, retransmits, uid, timeout, inode
		f := strings.Fields(line)
		if len(f) > 9 && f[1] == local && f[2] == remote && f[9] != "0" {
			return f[9]
		}
	}
	return ""
}

// connections is the latest read of /proc/net/tcp.
var connections struct {
	sync.Mutex
	began time.Time
	table string
}

// readConnections returns /proc/net/tcp from a read that began after the call, or "" if the read failed. Concurrent
// calls share a read: the kernel scans all sockets each time, and a scan for each of a starting cluster's connections
// can delay the connections beyond their handshake timeout.
func readConnections() string {
	called := time.Now()
	connections.Lock()
	defer connections.Unlock()
	if !connections.began.After(called) {
		connections.began = time.Now()
		table, _ := os.ReadFile("/proc/net/tcp")
		connections.table = string(table)
	}
	return connections.table
}

package settings

import (
	"context"
	"net"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/health/capacity"
)

// Seams lets tests replace parts of the environment.
type Seams struct {
	// FS replaces the machine's disk.
	FS disk.FS
	// DialPeer replaces the dialer for all connections to other members.
	DialPeer func(ctx context.Context, network, address string) (net.Conn, error)
	// UnbufferedLog writes each log line at once, so that a test can read the log right after an event.
	UnbufferedLog bool
	// NewPorts lets a sole founder start without listening for peers, because no peer can know its ports.
	NewPorts bool
	// Names replaces DNS.
	Names NameService
	// LeaseCheckpoints replaces the interval of Settings.CheckpointInterval.
	LeaseCheckpoints time.Duration
	// SnapshotLogBytes replaces how much log makes a snapshot due.
	SnapshotLogBytes int64
	// HashEntries and StatesPause replace how often states are compared, in entries and time.
	HashEntries int
	StatesPause time.Duration
	// RejoinPauses replace the waits of a member whose state differs again and again.
	RejoinPauses []time.Duration
	// HandshakeTimeout replaces the constant handshakeTimeout.
	HandshakeTimeout time.Duration
	// ResponseTimeout replaces how long a response may wait for memory.
	ResponseTimeout time.Duration
	// MemoryUsage replaces the measurement of the process.
	MemoryUsage func() capacity.Usage
	// WriteStall and ResponseBytes replace those of Limits.
	WriteStall    time.Duration
	ResponseBytes int64
}

// NameService has the DNS queries that --discovery-srv needs.
type NameService interface {
	LookupSRV(ctx context.Context, service, proto, name string) (cname string, records []*net.SRV, err error)
	LookupHost(ctx context.Context, host string) ([]string, error)
}

package settings

import (
	"cmp"
	"math"
	"time"
)

// Limits bound the cost of one client where etcd has no flag.
type Limits struct {
	HeaderBytes   int           // of a request
	FirstByte     time.Duration // how long a new connection may send nothing; 0: for ever
	IdleHTTP      time.Duration // how long an HTTP connection may wait for its next request; 0: for ever
	WriteStall    time.Duration // for which a client may read nothing before it is disconnected
	NoReverseDNS  bool          // when peers' addresses are checked
	ResponseBytes int64         // of one response, except RangeStream; 0: no bound
	Watchers      int           // of one connection; 0: no bound
	Requests      int           // concurrent unary requests of a user or machine; 0: no bound
}

const (
	// headerBytesMax bounds a request's header, which holds little more than a
	// token and the method's name.
	headerBytesMax = 64 << 10
	// writeStall is how long a client may read nothing of what is sent to it. Then
	// its connection is closed, because the responses waiting for it hold memory.
	// A watch that flow control has paused stays until its memory is needed.
	writeStall = 2 * time.Minute
)

// etcdLimits admit all clients that work with etcd.
var etcdLimits = Limits{HeaderBytes: headerBytesMax, WriteStall: writeStall}

// harden applies --hardened: a set of limits stricter than etcd's. Stricter
// values of the operator stay.
func (s *Settings) harden() error {
	s.Limits = etcdLimits
	s.Limits.WriteStall, s.Limits.ResponseBytes = cmp.Or(s.Seams.WriteStall, writeStall), s.Seams.ResponseBytes
	// 0 means no limit, as in etcd. So does a value that clients can't read: see rpc.Options.StreamsMax.
	if s.MaxConcurrentStreams == 0 || s.MaxConcurrentStreams > math.MaxInt32 {
		s.MaxConcurrentStreams = math.MaxUint32
	}
	if !s.Hardened {
		return nil
	}
	s.Limits = Limits{HeaderBytes: 16 << 10, FirstByte: 10 * time.Second, IdleHTTP: 2 * time.Minute, WriteStall: cmp.Or(s.Seams.WriteStall, 20*time.Second), NoReverseDNS: true, ResponseBytes: 128 << 20, Watchers: 10_000, Requests: 1000}
	s.MaxConcurrentStreams = min(s.MaxConcurrentStreams, 1000)
	if s.TLSMinVersion != "TLS1.3" && s.TLSMaxVersion != "TLS1.2" && s.CipherSuites == "" {
		s.TLSMinVersion = "TLS1.3"
	}
	return nil
}

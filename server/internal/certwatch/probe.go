package certwatch

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/tlsfiles"
)

const (
	probeTimeout = 3 * time.Second
	// probePause limits the handshakes that requests for the member's report can cause.
	probePause = 2 * time.Second
)

// Peers lets the Watcher try the peer files on new connections.
type Peers struct {
	// Dialed returns the https URLs at which this member has a connection to a peer.
	Dialed func() []string
	// Connect sends one request over a new connection.
	Connect func(ctx context.Context, peerURL string) error
}

// probe is the state of the attempts to connect to one peer.
type probe struct {
	files   *tlsfiles.Set // of the last conclusive attempt
	refusal error         // its result
	tried   *tlsfiles.Set // of the last attempt
	failed  time.Time     // when the last attempt was refused or inconclusive
}

// probe connects to each peer that has not accepted the current files yet, and reports whether there is news. A peer that
// has refused is asked again, because the repair may be a change to that peer's files.
func (p *Plane) probe(peers *Peers) (changed bool) {
	set, probes := p.load(), map[string]probe{}
	for _, url := range peers.Dialed() {
		last, known := p.probes[url]
		if !known {
			last.files = p.first
		}
		if (last.files != set || last.refusal != nil) && (last.tried != set || time.Since(last.failed) >= probePause) {
			ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
			err := peers.Connect(ctx, url)
			cancel()
			last.tried = set
			if !inconclusive(err) {
				last.files, last.refusal, changed = set, err, true
			}
			if err != nil {
				last.failed = time.Now()
			}
		}
		probes[url] = last
	}
	changed = changed || len(probes) != len(p.probes)
	p.probes = probes
	return changed
}

// inconclusive reports whether err is a failure of the network, which says nothing about certificates.
func inconclusive(err error) bool {
	if op := (*net.OpError)(nil); errors.As(err, &op) {
		return op.Op != "remote error" // a TLS alert
	}
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, context.DeadlineExceeded)
}

// refusals describes the handshakes that failed with these files.
func (p *Plane) refusals(set *tlsfiles.Set) (list []string) {
	for _, url := range slices.Sorted(maps.Keys(p.probes)) {
		if p.probes[url].files != set {
			continue
		}
		err := p.probes[url].refusal
		if op := (*net.OpError)(nil); errors.As(err, &op) {
			list = append(list, fmt.Sprintf("the peer at %s rejects this member's certificate (%v), and logs the reason: "+
				"check that peer's trusted CAs, revocation list and allowed names", url, op.Err))
		} else if err != nil {
			list = append(list, fmt.Sprintf("this member rejects the certificate of the peer at %s (%v)", url, err))
		}
	}
	return list
}

package status

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strconv"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/health/reason"
)

// peekTimeout bounds a request to a peer URL, which clients often can't reach.
const peekTimeout = 500 * time.Millisecond

// hasOtherData asks whoever answers at a member's peer URLs of which cluster it is.
func hasOtherData(m *pb.Member, cluster string, secure *tls.Config) bool {
	return peek(m, secure, "/members", func(answer *http.Response) bool {
		id, err := strconv.ParseUint(answer.Header.Get("X-Etcd-Cluster-Id"), 16, 64)
		return err == nil && cluster != "" && HexID(id) != cluster
	})
}

// silentWithoutReason reports whether the endpoint accepts connections, and says nothing.
func (r *Row) silentWithoutReason() bool {
	return errors.Is(r.Problem, conn.ErrSilent) && len(r.conditions) == 0
}

// AskConnections asks a member's peer port for the member's client connections. At its connection limit, a member
// responds nowhere else.
func (s Surveyor) AskConnections(r *Row) {
	urls := s.PeerURLs
	if r.Member != nil {
		urls = r.Member.PeerURLs
	}
	describesRow := func(answer *http.Response) bool {
		var c reason.Connections
		err := json.NewDecoder(io.LimitReader(answer.Body, 64<<10)).Decode(&c)
		if err != nil || advertisedAs(&pb.Member{ClientURLs: c.ClientURLs}, r.Endpoint) == "" {
			return false
		}
		r.Connections = c
		return true
	}
	for _, u := range urls { // each URL gets its own timeout
		if peek(&pb.Member{PeerURLs: []string{u}}, s.secure, reason.ConnectionsPath, describesRow) {
			return
		}
	}
}

// peek gets a page from a member's peer URLs, until one answer is as asked. Members that want peers' certificates there
// tell nothing.
func peek(m *pb.Member, secure *tls.Config, page string, is func(*http.Response) bool) bool {
	ctx, cancel := context.WithTimeout(context.Background(), peekTimeout)
	defer cancel()
	web := http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: secure}}
	for _, u := range m.PeerURLs {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, u+page, nil)
		if err != nil {
			continue
		}
		answer, err := web.Do(request)
		if err != nil {
			continue
		}
		found := is(answer)
		answer.Body.Close()
		if found {
			return true
		}
	}
	return false
}

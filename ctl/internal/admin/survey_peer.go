package admin

import (
	"context"
	"crypto/tls"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// peekTimeout bounds a request to a peer URL, which clients often can't reach.
const peekTimeout = 500 * time.Millisecond

// waitsForReadmission asks a released member, which sends no reason codes, at its peer URLs whether it waits to rejoin.
func waitsForReadmission(m *pb.Member, secure *tls.Config) bool {
	return peek(m, secure, "/version", func(answer *http.Response) bool {
		text, _ := io.ReadAll(io.LimitReader(answer.Body, 1024))
		return answer.StatusCode == http.StatusServiceUnavailable && strings.Contains(string(text), "takes it in again")
	})
}

// hasOtherData asks whoever answers at a member's peer URLs of which cluster it is.
func hasOtherData(m *pb.Member, cluster string, secure *tls.Config) bool {
	return peek(m, secure, "/members", func(answer *http.Response) bool {
		id, err := strconv.ParseUint(answer.Header.Get("X-Etcd-Cluster-Id"), 16, 64)
		return err == nil && cluster != "" && hexID(id) != cluster
	})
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

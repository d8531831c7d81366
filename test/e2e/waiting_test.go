package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// TestWaitingMemberSaysWhy starts a member with an emptied disk beside one of the two other members. The member waits to
// rejoin, is alive, and says so on its metrics URL. Once there is a quorum, the member becomes ready by itself.
func TestWaitingMemberSaysWhy(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	m, monitor := c.Members[0], freeURL(t)
	// The second member must report that the first member has run before, or the first member assumes a new cluster.
	// The second member therefore keeps running: after a kill, its disk may not record that entry as committed.
	catchUp(t, c.Members[1])
	if err := errors.Join(c.Members[2].Kill(), m.Kill(), m.Wipe()); err != nil {
		t.Fatal(err)
	}
	j := &joiner{t, c, nil}
	j.start(m, "--listen-metrics-urls="+monitor)
	awaitPage(t, monitor+"/readyz", 503, "to take it in again")
	awaitPage(t, monitor+"/livez", 200, "ok")
	awaitPage(t, monitor+"/metrics", 200, "holdfast_wal_faulty_entries 0")
	j.start(c.Members[2])
	awaitPage(t, monitor+"/readyz", 200, "ok")
}

// TestHealthOfRestartedMember: without a majority a member is alive, and health says within seconds what it waits for and
// what to do. Clients that came before it serves are served as soon as it does.
func TestHealthOfRestartedMember(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	must(connect(t, c.Endpoints()...).Put(patient(t), "k", "v"))(t)
	stopAll(t, c)
	m := c.Members[0]
	j := &joiner{t, c, nil}
	j.start(m)
	awaitPage(t, m.ClientURL+"/livez", 200, "ok")
	if out, err := holdfast(t, "health", "--live", "--endpoints", m.ClientURL); err != nil {
		t.Errorf("it isn't alive: %v\n%s", err, out)
	}
	awaitPage(t, m.ClientURL+"/readyz", 503, "none can be reached") // it has read its data
	for _, ask := range [][]string{{"health", "--timeout=5s"}, {"status"}} {
		out, err := holdfast(t, append(ask, "--endpoints", m.ClientURL)...)
		if exitCodeOf(err) != 69 || !strings.Contains(out, "none can be reached") || !strings.Contains(out, "→ start the other members") {
			t.Errorf("%s: %v\n%s", ask, err, out)
		}
	}
	var connected atomic.Bool
	dial := func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
		connected.CompareAndSwap(false, err == nil)
		return conn, err
	}
	early := must(clientv3.New(clientv3.Config{Endpoints: []string{m.ClientURL}, DialOptions: []grpc.DialOption{grpc.WithContextDialer(dial)}}))(t)
	defer early.Close()
	ctx, waiting := patient(t), make(chan error, 1)
	go func() { waiting <- errorOf(early.Get(ctx, "k")) }()
	poll.Until(t, "the client to connect", connected.Load)
	j.start(c.Members[1])
	if err := <-waiting; err != nil {
		t.Errorf("a client that came before the member served: %v", err)
	}
}

// awaitPage waits for a page with these words.
func awaitPage(t *testing.T, url string, code int, words string) {
	t.Helper()
	poll.Within(t, poll.Limit, func() error {
		response, err := http.Get(url)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		got := response.Status + " " + string(must(io.ReadAll(response.Body))(t))
		if response.StatusCode != code || !strings.Contains(got, words) {
			return fmt.Errorf("%s: want %d with %q, got %s", url, code, words, got)
		}
		return nil
	})
}

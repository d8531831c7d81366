package tcpproxy

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/server/proxy/steering"
)

// trickle sends a response that never ends.
func trickle(w http.ResponseWriter, r *http.Request) {
	for ctxtime.Sleep(r.Context(), 20*time.Millisecond) {
		w.Write(make([]byte, 1000))
		w.(http.Flusher).Flush()
	}
}

// Three members' checks hang. Only the member whose link is congested keeps its connection.
func TestDownloadExcusesQueuedCheck(t *testing.T) {
	t.Parallel()
	congested, stopped, catchingUp := startWebMember(t, "a", "127.0.0.1:0", nil), startWebMember(t, "b", "127.0.0.1:0", nil), startWebMember(t, "c", "127.0.0.1:0", nil)
	witness := startWebMember(t, "d", "127.0.0.1:0", nil)
	p := startProxy(t, time.Minute, congested.address(), stopped.address(), catchingUp.address(), witness.address())
	var ended [3]chan struct{}
	for i, m := range []*webMember{congested, stopped, catchingUp} {
		conn := dial(t, p.address())
		if got := nameAt(conn); got != "abc"[i:i+1] {
			t.Fatalf("%q responded", got)
		}
		if m != stopped {
			fmt.Fprint(conn, "GET /download HTTP/1.1\r\nHost: gateway\r\n\r\n")
		}
		ended[i] = make(chan struct{})
		go func() { io.Copy(io.Discard, conn); close(ended[i]) }()
		m.awaitChecks(t, 2)
		m.queued.Store(m != catchingUp)
		m.status.Store(0)
	}
	poll.Until(t, "two evictions", func() bool { return strings.Count(p.log.String(), "is unhealthy") >= 2 })
	<-ended[1]
	<-ended[2]
	witness.awaitChecks(t, 4)
	select {
	case <-ended[0]:
		t.Errorf("the download ended; log:\n%s", p.log)
	default:
	}
}

// A member becomes sick while the gateway has no client, and checks no member.
func TestFirstClientAvoidsSickMember(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		status int64
		want   string
	}{"healthy": {http.StatusOK, "a"}, "unready": {http.StatusServiceUnavailable, "b"}, "hung": {0, "b"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, b := startWebMember(t, "a", "127.0.0.1:0", nil), startWebMember(t, "b", "127.0.0.1:0", nil)
			p := startProxy(t, time.Minute, a.address(), b.address())
			open := func() net.Conn { return dial(t, p.address()) }
			nextNames(open)
			poll.Until(t, "the checks to rest", func() bool {
				return p.pool.members[0].health.Rank() == steering.Unchecked && p.pool.members[1].health.Rank() == steering.Unchecked
			})
			a.status.Store(c.status)
			if got := nameAt(open()); got != c.want {
				t.Errorf("%q responded", got)
			}
		})
	}
}

// All clients reconnect as soon as a gateway has restarted.
func TestFirstClientAvoidsMemberThatHungBeforeStart(t *testing.T) {
	t.Parallel()
	a, b := startWebMember(t, "a", "127.0.0.1:0", nil), startWebMember(t, "b", "127.0.0.1:0", nil)
	a.status.Store(0)
	p := startProxy(t, time.Minute, a.address(), b.address())
	if got := nameAt(dial(t, p.address())); got != "b" {
		t.Errorf("%q responded", got)
	}
}

// During an election no member is better than a hung member, which therefore gets connections. They must not outlast the election.
func TestClientLeavesMemberThatNeverResponded(t *testing.T) {
	t.Parallel()
	a, b := startWebMember(t, "a", "127.0.0.1:0", nil), startWebMember(t, "b", "127.0.0.1:0", nil)
	a.status.Store(0)
	b.status.Store(http.StatusServiceUnavailable)
	p := startProxy(t, time.Minute, a.address(), b.address())
	var conn net.Conn
	poll.Until(t, "a connection to the hung member", func() bool {
		conn = dial(t, p.address())
		return nameAt(conn) == "a"
	})
	conn.SetDeadline(time.Time{}) // an expired deadline would look like a closed connection
	b.status.Store(http.StatusOK)
	poll.Until(t, "the connection to close", func() bool { return nameAt(conn) == "" })
}

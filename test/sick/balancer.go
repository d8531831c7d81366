package sick

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"time"
)

const (
	probeInterval = time.Second
	probeTimeout  = 2 * time.Second
)

// backend is a member behind the balancer, which passes each TCP connection to the next member whose /readyz passes. A
// failed probe closes the member's connections, like HAProxy's "on-marked-down shutdown-sessions".
type backend struct {
	url string

	mu sync.Mutex
	up context.Context // ends at the next failed probe; nil before the first probe that passes
}

func (t *trial) startBalancer() []string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	t.Must("start the balancer", err)
	context.AfterFunc(t.Context, func() { listener.Close() })
	var backends []*backend
	for _, url := range t.endpoints() {
		b := &backend{url: url}
		t.background.Go(func() { b.follow(t.Context) })
		t.await("a ready member behind the balancer", func() bool { return b.current() != nil })
		backends = append(backends, b)
	}
	t.background.Go(func() { balance(listener, backends) })
	return []string{"http://" + listener.Addr().String()}
}

func balance(listener net.Listener, backends []*backend) {
	for next := 0; ; {
		client, err := listener.Accept()
		if err != nil {
			return
		}
		taken := false
		for tries := 0; tries < len(backends) && !taken; tries++ {
			taken = backends[next%len(backends)].take(client)
			next++
		}
		if !taken {
			client.Close()
		}
	}
}

// take connects a client to the member, unless the member is down.
func (b *backend) take(client net.Conn) bool {
	up := b.current()
	if up == nil {
		return false
	}
	member, err := new(net.Dialer).DialContext(up, "tcp", address(b.url))
	if err != nil {
		return false
	}
	session, end := context.WithCancel(up)
	context.AfterFunc(session, func() {
		client.Close()
		member.Close()
	})
	pipe := func(to, from net.Conn) {
		defer end()
		io.Copy(to, from)
	}
	go pipe(client, member)
	go pipe(member, client)
	return true
}

func (b *backend) current() context.Context {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.up
}

// follow probes the member until ctx ends.
func (b *backend) follow(ctx context.Context) {
	for ; ctx.Err() == nil; time.Sleep(probeInterval) {
		if !passes(ctx, b.url+"/readyz") {
			continue
		}
		up, markDown := context.WithCancel(ctx)
		b.mu.Lock()
		b.up = up
		b.mu.Unlock()
		for passes(ctx, b.url+"/readyz") {
			time.Sleep(probeInterval)
		}
		markDown()
	}
}

// passes reports whether an HTTP probe succeeds in time.
func passes(ctx context.Context, url string) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return false
	}
	response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return false
	}
	response.Body.Close()
	return response.StatusCode == http.StatusOK
}

package backup

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/member/feed"
	"github.com/holdfast-db/holdfast/server/servertest"
)

// A check of other endpoints can take seconds, which a stopping follower needs for its backlog.
func TestStoppingFollowerChecksNoOtherEndpoint(t *testing.T) {
	member := servertest.Start(t, 1).Endpoints()[0]
	tunnel, open := startClosedTunnel(t, member)
	var flags conn.Flags
	cmd := &cobra.Command{}
	cmd.SetErr(io.Discard)
	flags.Bind(cmd)
	if err := cmd.ParseFlags([]string{"--endpoints", tunnel, "--endpoints", member, "--timeout", "1m"}); err != nil {
		t.Fatal(err)
	}
	config, err := flags.Config(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	admitsTunnel := func(running context.Context) bool {
		stream, err := feedDialer(running, &flags, config)(t.Context(), member)
		if err != nil {
			t.Fatal(err)
		}
		defer stream.Close()
		if _, err := stream.Next(t.Context(), feed.Request{WantBase: true}); err != nil {
			t.Fatal(err)
		}
		return len(flags.Undecided()) == 0
	}

	open.Store(true)
	stopped, stop := context.WithCancel(t.Context())
	stop()
	if admitsTunnel(stopped) {
		t.Error("a stopping follower checked the tunnel")
	}
	poll.Until(t, "a running follower to admit the tunnel", func() bool { return admitsTunnel(t.Context()) })
}

func TestFollowerStaysWithItsCluster(t *testing.T) {
	own, other := servertest.Start(t, 1), servertest.Start(t, 1)
	var flags conn.Flags
	cmd := &cobra.Command{}
	cmd.SetErr(io.Discard)
	flags.Bind(cmd)
	flags.Endpoints = own.Addr(0) + "," + other.Addr(0)
	config, err := flags.Config(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	dial := feedDialer(t.Context(), &flags, config)
	stream, err := dial(t.Context(), own.Addr(0))
	if err != nil {
		t.Fatal(err)
	}
	stream.Close()
	own.Kill(0)
	if _, err := dial(t.Context(), other.Addr(0)); err == nil || !strings.Contains(err.Error(), "belongs to cluster") {
		t.Errorf("during an outage, the other cluster's endpoint gives %v", err)
	}
}

// startClosedTunnel returns a URL that forwards HTTP requests to a member once open is set.
func startClosedTunnel(t *testing.T, member string) (url string, open *atomic.Bool) {
	open = new(atomic.Bool)
	_, address := (&conn.Diagnosis{Endpoint: member}).Address()
	forward := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Scheme = "http"
		r.Out.URL.Host = address
	}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !open.Load() {
			panic(http.ErrAbortHandler)
		}
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return server.URL, open
}

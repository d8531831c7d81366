package server

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/member/replica"
)

// Copies of all disks start in reach of the cluster, as in a restore drill: each copy ends
// and says why, and the members don't notice, not even one that is restarted meanwhile.
func TestCopiesBesideTheCluster(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.put("in the copies")
	copies := make([]Config, len(c.configs))
	for i, cfg := range c.configs {
		if err := c.members[i].Stop(); err != nil {
			t.Fatal(err)
		}
		url := freeURL(t)
		cfg.DataDir = t.TempDir()
		cfg.ListenPeerURLs, cfg.InitialAdvertisePeerURLs = url, url
		cfg.ListenClientURLs = freeURL(t)
		cfg.AdvertiseClientURLs = cfg.ListenClientURLs
		if err := os.CopyFS(cfg.DataDir, os.DirFS(c.configs[i].DataDir)); err != nil {
			t.Fatal(err)
		}
		copies[i] = cfg
	}
	for i := range c.members {
		c.start(i)
	}
	for i := range c.members {
		c.ready(i)
	}
	c.put("after the copies")
	for round := range c.members {
		var started []*Server
		for _, cfg := range copies {
			s, err := Start(cfg)
			if err != nil {
				t.Fatal(err)
			}
			started = append(started, s)
		}
		if err := c.members[round].Stop(); err != nil {
			t.Fatal(err)
		}
		c.start(round)
		c.ready(round)
		for i, s := range started {
			endsAsCopy(t, s, c.configs[i].InitialAdvertisePeerURLs)
		}
		c.put("with copies around")
	}
}

func endsAsCopy(t *testing.T, s *Server, where string) {
	t.Helper()
	select {
	case <-s.Stopped():
	case <-time.After(poll.Limit):
		t.Fatalf("a copy still runs: %+v", s.Status())
	}
	if err := s.Err(); !errors.Is(err, replica.ErrCopied) || !strings.Contains(err.Error(), where) {
		t.Errorf("a copy of the member at %s ended with: %v", where, err)
	}
}

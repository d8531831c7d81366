package conn

import (
	"errors"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/server/servertest"
)

func TestLastingSessionStaysWithItsCluster(t *testing.T) {
	own, other := servertest.Start(t, 1), servertest.Start(t, 1)
	log := &proc.Output{}
	cmd := &cobra.Command{}
	cmd.SetErr(log)
	var f Flags
	f.Bind(cmd)
	f.Endpoints = strings.Join([]string{other.Addr(0), own.Addr(0), strings.Replace(own.Addr(0), "127.0.0.1", "localhost", 1)}, ",")
	config, err := f.Config(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	s, err := f.OpenLasting(t.Context(), config, NewOutageLog(log))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	s.ActiveConnection().Connect()
	poll.Until(t, "the stranger to be logged", func() bool { return strings.Contains(log.String(), "not using "+other.Addr(0)) })
	for range 6 {
		if _, err := s.Put(t.Context(), "k", "v"); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := other.Client().Get(t.Context(), "k"); err != nil || got.Count != 0 {
		t.Errorf("the other cluster has %v, %v", got, err)
	}

	own.Kill(0)
	check := f.CheckReloading(t.Context(), config)
	defer check.Stop()
	poll.Until(t, "the end of the check", func() bool { return check.Context.Err() != nil })
	for _, err := range []error{check.Explain(check.Context.Err()), f.Unreachable(t.Context(), config)} {
		if err == nil || errors.Is(err, ErrNoMajority) || !strings.Contains(err.Error(), "belongs to cluster") {
			t.Errorf("with only the stranger left, the diagnosis is %v", err)
		}
	}
}

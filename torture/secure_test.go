package torture

import (
	"crypto/tls"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

func secureConfig(t *testing.T) Config {
	t.Helper()
	t.Setenv("ETCD_CLIENT_DEBUG", "fatal")
	c := Defaults()
	c.Dir, c.Secure = t.TempDir(), true
	c.Writers, c.Keys, c.Length = 24, 256, 5*time.Second
	var err error
	if c.Binary, err = proc.ServerUnderTest(t.Context(), c.Dir); err != nil {
		t.Fatal(err)
	}
	return c
}

// TestSecureClusterUnderRotation: three members with certificates on both sides of every connection, and users, keep
// their promises under load while each is restarted, each is replaced, and every certificate and the authority change.
func TestSecureClusterUnderRotation(t *testing.T) {
	c := secureConfig(t)
	c.Each, c.Faults = true, []Fault{Roll, Rebuild, Renew}
	c.Archive = os.Getenv(proc.BinaryVariable) == ""
	want := []string{restartedEach, replacedEach, certificatesReplaced, authorityReplaced, permissionsChanged}
	if os.Getenv(proc.BinaryVariable) != "" { // etcd reads its authorities at its start only
		c.Faults, want = []Fault{Roll, Rebuild}, want[:2]
	}
	result := passes(t, c, func(sum Round) bool { return sum.Tally.OK >= 500 && sum.Events >= 500 && sum.Resumes > 0 })
	round := result.Rounds[0]
	for _, e := range result.Events {
		t.Logf("%v to %v: %s (%s)", e.At.Round(time.Millisecond), e.Until.Round(time.Millisecond), e.Kind, e.Detail)
	}
	for _, kind := range want {
		if round.Faults[kind] == 0 {
			t.Errorf("the round had no %s: %v", kind, round.Faults)
		}
	}
}

// TestRevokedCertificateIsRefused: members refuse a revoked certificate, and mustRefuse notices a member that accepts
// one.
func TestRevokedCertificateIsRefused(t *testing.T) {
	c := secureConfig(t)
	c.Members, c.Faults = 1, nil
	torture, err := begin(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	defer torture.stop()
	n := &nemesis{rig: torture.rig, config: c}
	old, err := n.updateClients()
	if err != nil {
		t.Fatal(err)
	}
	// mustRefuse takes a late response for a refusal, so only an acceptance is final.
	awaitAcceptance := func(what string, certs []*tls.Certificate) (err error) {
		for end := time.Now().Add(renewTimeout); err == nil && time.Now().Before(end); {
			err = n.mustRefuse(what, certs)
		}
		return err
	}
	var broken *verdictError
	if err := awaitAcceptance("a certificate that was replaced and not revoked", old); !errors.As(err, &broken) || broken.class != Unsafe {
		t.Errorf("it is still accepted, but mustRefuse returned %v", err)
	}
	n.ca.Revoke(old[0])
	if err := n.updateMembers(false); err != nil {
		t.Fatal(err)
	}
	if err := n.mustRefuse("a revoked one", old[:1]); err != nil {
		t.Error(err)
	}
	if err := awaitAcceptance("the other one", old[1:]); err == nil {
		t.Error("revoking one certificate made members refuse another")
	}
	if err := n.mustRefuse("no certificate", []*tls.Certificate{{Leaf: old[1].Leaf}}); err != nil {
		t.Error(err)
	}
}

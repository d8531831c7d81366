package user

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/sim"
)

func readYourWrites(c *sim.Client) {
	for c.Now() < 10*time.Second {
		value := c.Now().String()
		_, putErr := c.Put("x", value)
		if kv, err := c.Get("x"); err == nil && errors.Is(putErr, sim.ErrNoEffect) {
			c.Assert(string(kv.Value) != value, "a refused put has taken effect")
		} else if err == nil && putErr == nil {
			c.Assert(kv.Version > 0, "an acknowledged put is lost")
		}
		c.Sleep(50 * time.Millisecond)
	}
}

func TestUnderFaults(t *testing.T) {
	for seed := uint64(1); seed <= 5; seed++ {
		if err := sim.Check(sim.Options{Seed: seed, Program: readYourWrites}); err != nil {
			t.Fatal(err)
		}
	}
}

func TestUnderAScenario(t *testing.T) {
	scenario, err := sim.ParseScenario(`
nodes 3
at 2 isolate leader for 3s
at 6 crash leader for 1s
wait 2s
`)
	if err != nil {
		t.Fatal(err)
	}
	if err := sim.Check(sim.Options{Scenario: scenario, Program: readYourWrites}); err != nil {
		t.Fatal(err)
	}
}

func TestAFailureNamesItsLine(t *testing.T) {
	err := sim.Check(sim.Options{Seed: 1, Program: func(c *sim.Client) { c.Assert(false, "wrong") }})
	if err == nil || !strings.Contains(err.Error(), "assertion at sim_test.go:") {
		t.Fatal(err)
	}
}

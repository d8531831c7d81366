package wal

import (
	"flag"
	"testing"

	"github.com/holdfast-db/holdfast/course/crashtest"
)

var budget = flag.Float64("budget", 1, "crashtest.Options.Budget")

func TestWAL(t *testing.T) {
	crashtest.Run(t, Open, crashtest.Options{
		Guarantees: crashtest.Durable | crashtest.Atomic | crashtest.ShownIsDurable | crashtest.SafeCreation | crashtest.Revisions,
		Faults:     crashtest.Crashes | crashtest.FailedOperations | crashtest.DamagedSectors,
		Budget:     *budget,
	})
}

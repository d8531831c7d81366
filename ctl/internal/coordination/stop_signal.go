package coordination

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"syscall"

	"github.com/holdfast-db/holdfast/internal/base/platform"
)

// stopSignal is the value of --stop-signal. The zero value is SIGTERM.
type stopSignal struct {
	name   string
	signal syscall.Signal
}

func (s *stopSignal) get() syscall.Signal { return cmp.Or(s.signal, syscall.SIGTERM) }

func (s *stopSignal) Set(text string) error {
	known := platform.StopSignals()
	name := strings.TrimPrefix(strings.ToUpper(text), "SIG")
	if known[name] == 0 {
		return fmt.Errorf("not a stop signal of this system: write one of %s", strings.Join(slices.Sorted(maps.Keys(known)), ", "))
	}
	*s = stopSignal{name, known[name]}
	return nil
}

func (s *stopSignal) String() string { return cmp.Or(s.name, "TERM") }

func (*stopSignal) Type() string { return "signal" }

// Package capacity models the time that messages take in a member's CPU, in its network interface and on a throttled
// link. Holdfast's simulated members and users' protocols both use this package, so a scenario means the same for both.
// The package uses no random number. Times are µs unless stated otherwise.
package capacity

import (
	"strings"

	"github.com/holdfast-db/holdfast/sim/internal/syntax"
)

// Limits holds a scenario's settings "bandwidth" and "cpu". The zero value has no limits.
type Limits struct {
	bytesPerSecond          int64 // in each direction
	messagePicos, bytePicos int64
}

// SizeMax is the largest size of a message. Together with the bounds of the settings, it rules out overflows.
const SizeMax = 1 << 30

// Any reports whether messages take time.
func (l Limits) Any() bool { return l != Limits{} }

func (l Limits) cpuNanos(size int64) int64 { return (l.messagePicos + size*l.bytePicos) / 1000 }

func (l Limits) wireNanos(size int64) int64 {
	if l.bytesPerSecond == 0 {
		return 0
	}
	return size * 1e9 / l.bytesPerSecond
}

// unit is a suffix, with its value in bytes per second or in picoseconds.
type unit struct {
	suffix string
	value  int64
}

var (
	rateUnits = []unit{
		{"kB/s", 1e3}, {"MB/s", 1e6}, {"GB/s", 1e9}, {"KiB/s", 1 << 10}, {"MiB/s", 1 << 20}, {"GiB/s", 1 << 30},
		{"kbit/s", 1e3 / 8}, {"Mbit/s", 1e6 / 8}, {"Gbit/s", 1e9 / 8},
	}
	timeUnits = []unit{{"ns", 1e3}, {"us", 1e6}, {"µs", 1e6}, {"ms", 1e9}, {"s", 1e12}}
)

// readQuantity reads a number with up to three decimals and one of the units. want describes the valid values.
func readQuantity(t *syntax.Line, units []unit, least, most int64, want string) (int64, error) {
	for _, u := range units {
		digits, hasUnit := strings.CutSuffix(t.Peek(), u.suffix)
		thousandths, ok := syntax.ParseDecimal(digits, 1000)
		if hasUnit && ok && thousandths <= most*1000/u.value && thousandths*u.value >= least*1000 {
			t.Next()
			return thousandths * u.value / 1000, nil
		}
	}
	return 0, t.Want(want)
}

// ReadBandwidth parses the argument of "bandwidth": a rate, or "off".
func (l *Limits) ReadBandwidth(t *syntax.Line) (err error) {
	if !t.Take("off") {
		l.bytesPerSecond, err = readQuantity(t, rateUnits, 1e4, 1e11, "a rate from 10kB/s to 100GB/s (12.5MB/s, 100Mbit/s), or off")
	}
	return err
}

// ReadCPU parses the arguments of "cpu": "message TIME", "byte TIME", or both in that order.
func (l *Limits) ReadCPU(t *syntax.Line) (err error) {
	if t.Peek() != "message" && t.Peek() != "byte" {
		return t.Want("a time per message, per byte or both (cpu message 20us byte 1ns)")
	}
	if t.Take("message") {
		l.messagePicos, err = readQuantity(t, timeUnits, 0, 1e11, "a time of at most 100ms (20us, 500ns)")
	}
	if err == nil && t.Take("byte") {
		l.bytePicos, err = readQuantity(t, timeUnits, 0, 1e8, "a time of at most 100us (2ns, 0.25ns)")
	}
	return err
}

// Lines returns the settings as lines of a scenario.
func (l Limits) Lines() (lines []string) {
	if l.bytesPerSecond != 0 {
		lines = append(lines, "bandwidth "+syntax.FormatDecimal(l.bytesPerSecond, 1e6)+"MB/s")
	}
	if l.messagePicos != 0 || l.bytePicos != 0 {
		lines = append(lines, "cpu message "+syntax.FormatDecimal(l.messagePicos, 1e6)+"us byte "+syntax.FormatDecimal(l.bytePicos, 1e3)+"ns")
	}
	return lines
}

package diskmodel

import (
	"fmt"
	"math/big"
	"slices"
	"strings"
	"time"
)

// quantity is a kind of value in a profile: a decimal number and a unit, within a range.
type quantity struct {
	what        string // for errors, with an example
	units       []unit // in decreasing order
	least, most int64
}

type unit struct {
	name  string
	value int64
}

func byteUnits(suffix string) []unit {
	units := []unit{{"GiB", 1 << 30}, {"GB", 1e9}, {"MiB", 1 << 20}, {"MB", 1e6}, {"KiB", 1 << 10}, {"kB", 1e3}, {"B", 1}}
	for i := range units {
		units[i].name += suffix
	}
	return units
}

var (
	timeUnits = []unit{{"h", 3600e9}, {"m", 60e9}, {"s", 1e9}, {"ms", 1e6}, {"us", 1e3}, {"µs", 1e3}, {"ns", 1}}

	sizes      = &quantity{"a size such as 4KiB", byteUnits(""), 1, 1 << 30}
	ioSizes    = &quantity{"a size such as 256KiB", byteUnits(""), blockBytes, 1 << 30}
	latencies  = &quantity{"a latency such as 1.5ms", timeUnits, int64(LatencyMin), int64(LatencyMax)}
	burstTimes = &quantity{"a duration such as 30m", timeUnits, int64(time.Millisecond), int64(24 * time.Hour)}
	ioRates    = &quantity{"a whole number of I/Os per second such as 3000", []unit{{"", 1}}, 1, 10_000_000}
	byteRates  = &quantity{"a bandwidth such as 125MiB/s", byteUnits("/s"), 100e3, 1000e9}
	shares     = &quantity{"a whole percentage such as 100%", []unit{{"%", 1}}, 0, 100}
	ranks      = &quantity{"", []unit{{"", RankMax / 100}}, 0, RankMax}
)

// The range of a profile's latencies.
const (
	LatencyMin = time.Microsecond
	LatencyMax = time.Minute
)

// parse parses one word. It rejects a decimal point in a number of the smallest unit, because "3.000" IOPS probably
// means 3000. Other fractions of the smallest unit are truncated.
func (q *quantity) parse(word string) (int64, error) {
	name := strings.TrimLeft(word, "0123456789.")
	digits := strings.TrimSuffix(word, name)
	i := slices.IndexFunc(q.units, func(u unit) bool { return u.name == name })
	number, ok := new(big.Rat).SetString(digits)
	if !ok || i < 0 || q.units[i].value == 1 && strings.Contains(digits, ".") {
		return 0, unexpected(word, q.what+q.unitList())
	}
	number.Mul(number, big.NewRat(q.units[i].value, 1))
	v := new(big.Int).Quo(number.Num(), number.Denom())
	if !v.IsInt64() || v.Int64() < q.least || v.Int64() > q.most {
		return 0, fmt.Errorf("%.40s is out of range; use %s to %s", word, q.format(q.least), q.format(q.most))
	}
	return v.Int64(), nil
}

func (q *quantity) unitList() string {
	if len(q.units) == 1 {
		return ""
	}
	var names []string
	for _, u := range slices.Backward(q.units) {
		names = append(names, u.name)
	}
	return ", with no space before the unit (" + strings.Join(names, ", ") + ")"
}

// format uses the largest unit that divides v.
func (q *quantity) format(v int64) string {
	u := q.units[slices.IndexFunc(q.units, func(u unit) bool { return v%u.value == 0 })]
	return fmt.Sprintf("%d%s", v/u.value, u.name)
}

// parseRank reads min, max or a percentile such as p99.9.
func parseRank(word string) (int64, error) {
	switch word {
	case "min":
		return 0, nil
	case "max":
		return RankMax, nil
	}
	number, ok := strings.CutPrefix(word, "p")
	rank, err := ranks.parse(number)
	if !ok || err != nil {
		return 0, unexpected(word, "min, max or a percentile such as p50 or p99.9")
	}
	return rank, nil
}

func formatRank(rank int64) string {
	switch rank {
	case 0:
		return "min"
	case RankMax:
		return "max"
	}
	return fmt.Sprintf("p%g", float64(rank)/(RankMax/100))
}

func unexpected(word, expected string) error {
	if word == "" {
		return fmt.Errorf("unexpected end of line: expected %s", expected)
	}
	return fmt.Errorf("unexpected %.40q: expected %s", word, expected)
}

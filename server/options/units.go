package options

import (
	"fmt"
	"math/big"
	"regexp"
	"strings"
	"sync"
	"time"
)

// unit is the unit of a numeric option.
type unit struct {
	name     string
	bytes    int64         // of one, if the unit is a size
	duration time.Duration // of one, if the unit is a time
}

var (
	inBytes        = unit{name: "bytes", bytes: 1}
	inMilliseconds = unit{name: "milliseconds", duration: time.Millisecond}
)

// units has the options whose names don't end in -bytes, and that count more than items.
var units = map[string]unit{
	"heartbeat-interval": inMilliseconds, "election-timeout": inMilliseconds,
	"proxy-failure-wait": inMilliseconds, "proxy-refresh-interval": inMilliseconds, "proxy-dial-timeout": inMilliseconds,
	"proxy-write-timeout": inMilliseconds, "proxy-read-timeout": inMilliseconds,
	"auth-token-ttl":                       {name: "seconds", duration: time.Second},
	"self-signed-cert-validity":            {name: "years", duration: 365 * 24 * time.Hour},
	"bootstrap-defrag-threshold-megabytes": {name: "MiB", bytes: 1 << 20},
	"nospace-auto-disarm-percent":          {name: "percent"},
	"distributed-tracing-sampling-rate":    {name: "requests per million"},
}

// parse sets the option's value. The error for a number or a duration says how to write the value.
func (r *row) parse(text string) error {
	err := r.value.Set(text)
	if err == nil {
		return nil
	}
	if !r.isDuration() && !r.isNumber() {
		return err
	}
	if err = plain(err); err.Error() != "parse error" {
		return err
	}
	if r.isDuration() {
		return fmt.Errorf("%w: the value is a duration; write a number with one of the units ms, s, m and h, such as 5s", err)
	}
	u := units[r.Name]
	if strings.HasSuffix(r.Name, "-bytes") {
		u = inBytes
	}
	return fmt.Errorf("%w: %s", err, u.explain(text))
}

func (r *row) isNumber() bool {
	_, is32 := r.value.(*uint32Value)
	return is32 || holds[int](r) || holds[int64](r) || holds[uint](r) || holds[uint64](r)
}

// quantity is a number with a suffix. A comma may separate thousands or decimals, so such a number isn't converted.
var quantity = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^(\d{1,20}(?:\.\d{1,20})?)[\s\p{Zs}]*([A-Za-z%]+)$`) })

// explain names the unit, and the number that stands for text if there is one.
func (u unit) explain(text string) string {
	what := "the value is a whole number"
	if u.name != "" {
		what += " of " + u.name
	}
	if numbers := u.convert(strings.TrimSpace(text)); len(numbers) > 0 {
		return what + "; write " + strings.Join(numbers, " or ")
	}
	return what + "; write digits only"
}

// convert returns the whole numbers of this unit that text may mean.
func (u unit) convert(text string) []string {
	if d, err := time.ParseDuration(text); err == nil && u.duration > 0 && d >= 0 && d%u.duration == 0 {
		return []string{fmt.Sprint(int64(d / u.duration))}
	}
	parts := quantity().FindStringSubmatch(text)
	if parts == nil {
		return nil
	}
	amount, _ := new(big.Rat).SetString(parts[1]) // a number, by the expression
	switch suffix := strings.ToLower(parts[2]); {
	case u.bytes > 0:
		return u.convertSize(amount, suffix)
	case u.duration > 0:
		return whole(amount, int64(timeSuffixes[suffix]), int64(u.duration), "")
	case u.name == "percent" && suffix == "%":
		return whole(amount, 1, 1, "")
	}
	return nil
}

var timeSuffixes = map[string]time.Duration{
	"ms": time.Millisecond, "s": time.Second, "sec": time.Second, "seconds": time.Second, "m": time.Minute, "min": time.Minute,
	"h": time.Hour, "d": 24 * time.Hour, "y": 365 * 24 * time.Hour, "years": 365 * 24 * time.Hour,
}

var sizeSuffix = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^([kmgt])(i?)b?$`) })

// convertSize returns both readings of a suffix such as GB, which people use for powers of 1000 and of 1024.
func (u unit) convertSize(amount *big.Rat, suffix string) []string {
	if suffix == "b" || suffix == "bytes" {
		return whole(amount, 1, u.bytes, "")
	}
	parts := sizeSuffix().FindStringSubmatch(suffix)
	if parts == nil {
		return nil
	}
	power, prefix := strings.Index("kmgt", parts[1]), strings.ToUpper(parts[1])
	binary, decimal := int64(1024)<<(10*power), [...]int64{1e3, 1e6, 1e9, 1e12}[power]
	if parts[2] == "i" {
		return whole(amount, binary, u.bytes, "")
	}
	return append(whole(amount, binary, u.bytes, " (for "+prefix+"iB)"), whole(amount, decimal, u.bytes, " (for "+prefix+"B)")...)
}

// whole returns amount × factor / divisor with a note, if that is a whole number of 64 bits. A factor of 0 is an
// unknown suffix.
func whole(amount *big.Rat, factor, divisor int64, note string) []string {
	n := new(big.Rat).Mul(amount, big.NewRat(factor, divisor))
	if factor == 0 || !n.IsInt() || !n.Num().IsInt64() {
		return nil
	}
	return []string{n.Num().String() + note}
}

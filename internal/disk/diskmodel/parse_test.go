package diskmodel

import (
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"testing/fstest"
	"time"
)

const edited = "\ufeff# mine; edited\r\n\tlatency 4KiB  min 500µs p99.9 1.5ms # measured\r\n\r\niops 0120 burst 3500 for 0.5h\r\nbandwidth 1.5MB/s"

func TestParse(t *testing.T) {
	want := &Profile{
		Latencies: []Latency{{4096, []Quantile{{0, ms / 2}, {999_000, 3 * ms / 2}}}},
		IOPS:      Limit{120, 3500, 30 * time.Minute}, Bandwidth: Limit{Rate: 1_500_000},
	}
	var utf16 []byte
	for _, r := range edited {
		utf16 = append(utf16, byte(r), byte(r>>8))
	}
	for _, text := range []string{edited, string(utf16)} {
		if got, err := Parse(text); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: %v (%v), want %v", text, got, err, want)
		}
	}
}

var mistakes = map[string]string{
	"":                                  "has no latency",
	"iops 100":                          "has no latency",
	"aws-gp3\nbandwith 1MB/s":           "did you mean bandwidth",
	"aws-gp3\n\niops: 100":              `line 3: unexpected "iops:"`,
	"iops 100\naws-gp3":                 "before all settings",
	"iops 100\niops 200":                "set twice",
	"iops 0":                            "use 1 to 10000000",
	"iops 99999999999999999999999":      "out of range",
	"iops -5":                           "whole number",
	"iops 3,000":                        "whole number",
	"iops 3.000":                        "whole number",
	"iops 3 000":                        `unexpected "000"`,
	"iops NaN":                          "whole number",
	"iops 100 burst 50 for 1m":          "not above the baseline",
	"iops 100 burst 500":                "for 30m",
	"iops 100 burst 500 for 30":         "a duration",
	"bandwidth 125":                     "125MiB/s",
	"bandwidth 125 MB/s":                "no space",
	"bandwidth 125Mb/s":                 "MB/s",
	"bandwidth 125B/s":                  "out of range",
	"credits 101%":                      "out of range",
	"credits 5% 6%":                     "the end of the line",
	"io-size 256B":                      "out of range",
	"latency 4KiB":                      "percentile",
	"latency 4KiB p999 1ms":             "p99.9",
	"latency 4KiB p50 5m":               "use 1us to 1m",
	"latency 4KiB p50 2ms p99 5us":      "p99 is shorter than p50",
	"latency 4KiB p99 2ms p50 2ms":      "increasing order",
	"latency 1B p1 1s;latency 1B p1 1s": "set twice",
	strings.Repeat("#", textMax+1):      "64 KiB",
}

func TestMistakes(t *testing.T) {
	for text, want := range mistakes {
		if _, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q: %v, want %q", text, err, want)
		}
	}
}

func TestLoad(t *testing.T) {
	files := fstest.MapFS{"aws-gp2": {Data: []byte("aws-gp2\niops 300")}, "aws-gp3/report.html": {}, "bad": {Data: []byte("iops")}}
	for name, want := range map[string]int64{"aws-gp2": 300, "aws-gp3": 3000, "azure-p4": 120} {
		if p, err := Load(name, files.Open); err != nil || p.IOPS.Rate != want {
			t.Errorf("%s: %v (%v), want %d IOPS", name, p, err, want)
		}
	}
	for name, want := range map[string]string{"bad": "bad: line 1", "gp3": "aws-gp3"} {
		if _, err := Load(name, files.Open); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", name, err, want)
		}
	}
}

// FuzzParse checks that a valid profile survives printing, and gives positive durations.
func FuzzParse(f *testing.F) {
	for _, text := range append(Names(), edited, "latency 1B p0.0001 1us; latency 2B max 1m; bandwidth 100kB/s burst 1000GB/s for 24h") {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		p, err := Parse(text)
		if err != nil {
			return
		}
		if again, err := Parse(p.String()); err != nil || !reflect.DeepEqual(p, again) {
			t.Fatalf("%v became %v (%v)", p, again, err)
		}
		d := New(p, rand.New(rand.NewPCG(1, 2)), 0)
		for shift := range 50 {
			if took := d.Sync(time.Duration(shift), 1<<shift); took < LatencyMin {
				t.Fatalf("a sync of %d bytes takes %v", int64(1)<<shift, took)
			}
		}
	})
}

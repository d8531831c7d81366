package procusage

import (
	"testing"
	"time"
)

func TestParseProc(t *testing.T) {
	stat := []byte("4 (a ) b) S 1 2 3 4 5 6 7 8 9 10 150 25 0 0 20 0")
	if got, err := parseStat(stat); err != nil || got != 1750*time.Millisecond {
		t.Errorf("parseStat = %v, %v; want 1.75s", got, err)
	}
	if _, err := parseStat([]byte("4 (a) S 1")); err == nil {
		t.Error("a short stat line was accepted")
	}
	status := []byte("Name:\tx\nVmHWM:\t    2048 kB\nVmRSS:\t    1024 kB\n")
	if got, err := parseStatus(status, "VmRSS"); err != nil || got != 1<<20 {
		t.Errorf("VmRSS = %d, %v; want 1 MiB", got, err)
	}
	if _, err := parseStatus(status, "VmSwap"); err == nil {
		t.Error("a missing line was accepted")
	}
}

func TestParsePS(t *testing.T) {
	want := Usage{CPU: 62*time.Minute + 8500*time.Millisecond, RSSBytes: 20480 << 10}
	if u, err := parsePS(" 20480  62:08.50\n"); u != want || err != nil {
		t.Errorf("got %+v, %v; want %+v", u, err, want)
	}
	if _, err := parsePS(""); err == nil {
		t.Error("no error for a process that ps doesn't list")
	}
}

package support

import (
	"bytes"
	"errors"
	"io/fs"
	"log/slog"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/ctl/internal/admin/doctor"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/options"
)

func TestLogLinesLoseTheirKeys(t *testing.T) {
	const journal, same, dropped = "Jan 02 15:04:05 db1 holdfast[7]: ", "", "(unrecognized line left out)"
	for line, want := range map[string]string{
		`{"msg":"request stats","request size":9,"request content":"key:\"secret\""}`: `{"msg":"request stats","request size":9,"request content":"left out"}`,
		journal + `{"role-name":"r","key":"secret","new":{"a":"secret"}}`:             journal + `{"role-name":"r","key":"left out","new":"left out"}`,
		"2026-01-02T15:04:05Z\tinfo\ta.go:1\tgranted\t{\"range-end\":\"secret\"}\r":   "2026-01-02T15:04:05Z\tinfo\ta.go:1\tgranted\t{\"range-end\":\"left out\"}",
		`{"error":"key \"secret\" has no lease"}`:                                     `{"error":"key \"…\" has no lease"}`,
		`holdfast: key "secret": bad version`:                                         `holdfast: key "…": bad version`,
		`warn  request stats request content=key:"secret"`:                            `warn  request stats request content left out`,

		`{"msg":"granted","key":"secret`: dropped,
		`secret","index":7}`:             dropped,
		`secret`:                         dropped,

		`{"index":18446744073709551615}`:            same,
		"2026-01-02T15:04:05Z\tinfo\ta.go:1\tready": same,
		"info  ready":                                          same,
		journal + "panic: wal: bad offset":                     same,
		"example.com/wal.(*Log).Append(0xc000, {0x1?, ...})":   same,
		"\t/src/wal/log.go:12 +0x1d":                           same,
		"Jan 02 15:04:05 db1 systemd[1]: Main process exited.": same,
	} {
		if want == same {
			want = line
		}
		if got, err := readLog("-", strings.NewReader(line+"\n")); err != nil || string(got) != want+"\n" {
			t.Errorf("%s\n got %s want %s", line, got, want)
		}
	}
}

func TestOnlyAMembersOwnLogMayBeMissing(t *testing.T) {
	t.Chdir(t.TempDir())
	set := options.New()
	set.Config.LogOutputs = "own.log"
	if _, err := packSupport("a.tar.gz", doctor.Report{}, set, []string{"typo.log"}, nil); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("with a missing file of --log: got %v; want a refusal", err)
	}
	if _, err := packSupport("a.tar.gz", doctor.Report{}, set, nil, nil); err != nil {
		t.Errorf("with a missing file of --log-outputs: %v", err)
	}
}

func TestLogAsWindowsSavesIt(t *testing.T) {
	const line = `{"level":"info","msg":"ready"}`
	utf16 := "\xff\xfe" + strings.Join(strings.Split(line+"\r\n", ""), "\x00") + "\x00"
	for _, log := range []string{"\ufeff" + line + "\r\n", utf16} {
		if got, err := readLog("-", strings.NewReader(log)); err != nil || string(got) != line+"\n" {
			t.Errorf("%q: got %q", log, got)
		}
	}
}

// No key survives, whatever it contains, and wherever a long line is split in two.
func FuzzWithoutKeys(f *testing.F) {
	for cut := range uint(200) {
		f.Add("/app/", cut)
		f.Add(`]: panic: {"msg":"`, cut)
	}
	f.Fuzz(func(t *testing.T, text string, cut uint) {
		var log bytes.Buffer
		server.NewLogger(&log, slog.LevelInfo).Info("granted", "key", text+"MARK"+text, "index", 7)
		line := log.String()
		cut %= uint(len(line))
		if got := withoutKeys(line[:cut]) + withoutKeys(line[cut:]); strings.Contains(got, "MARK") {
			t.Error(got)
		}
	})
}

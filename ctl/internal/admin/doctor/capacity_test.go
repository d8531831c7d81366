package doctor

import (
	"io"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/health/capacity"
	"github.com/holdfast-db/holdfast/server"
)

func TestDoctorUsesTheFormulas(t *testing.T) {
	const quota = 1 << 30
	for _, c := range []struct {
		lack int64
		want string
	}{{0, "ok"}, {1, "warning notice"}} {
		d := &doctor{
			out:    &cli.Printer{W: io.Discard},
			config: server.Config{QuotaBytes: quota, MemoryLimitBytes: capacity.Memory(quota) - c.lack},
		}
		d.checkMemory()
		d.compareDiskSize(capacity.Disk(quota) - c.lack)
		var levels []string
		for _, f := range d.found {
			levels = append(levels, f.Level)
		}
		if strings.Join(levels, " ") != c.want {
			t.Errorf("%d bytes less than the formulas: %+v, want %s", c.lack, d.found, c.want)
		}
	}
}

func TestDoctorUsesRunningMembersMemoryLimit(t *testing.T) {
	const small = "holdfast_memory_limit_bytes 5.36870912e+08\n"
	tooSmall := levelNotice
	if own, _ := capacity.ReadLimit(); own.Bytes > 0 && own.Bytes < capacity.Memory(server.DefaultQuotaBytes) {
		tooSmall = levelWarning
	}
	for name, c := range map[string]struct {
		page    MetricsPage
		setting int64
		want    string // "": the page is ignored
	}{
		"own member":          {MetricsPage{"n1", []byte(small)}, 0, tooSmall},
		"with a small quota":  {MetricsPage{"n1", []byte(small + "etcd_server_quota_backend_bytes 1e+06\n")}, 0, "ok"},
		"another member":      {MetricsPage{"n2", []byte(small)}, 0, ""},
		"an explicit setting": {MetricsPage{"n1", []byte(small)}, 64 << 30, ""},
		"etcd":                {MetricsPage{"n1", []byte("etcd_server_quota_backend_bytes 1e+06\n")}, 0, ""},
	} {
		d := &doctor{out: &cli.Printer{W: io.Discard}, config: server.Config{Name: "n1", MemoryLimitBytes: c.setting}, pages: []MetricsPage{c.page}}
		d.checkMemory()
		got := ""
		for _, f := range d.found {
			if strings.HasPrefix(f.Found, cli.BytesText(512<<20)+" (the running member's limit)") {
				got = f.Level
			}
		}
		if got != c.want {
			t.Errorf("%s: %+v, want level %q for the member's limit", name, d.found, c.want)
		}
	}
}

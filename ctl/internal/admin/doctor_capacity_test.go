package admin

import (
	"io"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/member/capacity"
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

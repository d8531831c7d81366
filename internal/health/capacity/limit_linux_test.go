package capacity

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	_ "unsafe" // for go:linkname

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// fromCgroup is memlimit.FromCgroup with the paths of /proc/self/mountinfo and /proc/self/cgroup as parameters.
//
//go:linkname fromCgroup github.com/KimMachineGun/automemlimit/memlimit.fromCgroup
func fromCgroup(mountInfo, cgroup string) (uint64, error)

func TestReadLimit(t *testing.T) {
	const (
		v1 = "36 35 0:30 / ROOT/fs rw - cgroup cgroup rw,memory\n"
		v2 = "36 35 0:30 / ROOT/fs rw - cgroup2 cgroup2 rw\n"
	)
	machine, container := Limit{8192 * mib, SourceMachine}, Limit{512 * mib, SourceContainer}
	for name, c := range map[string]struct {
		files map[string]string
		want  Limit
		fails bool
	}{
		"v2":                    {files: map[string]string{"mountinfo": v2, "cgroup": "0::/\n", "fs/memory.max": "536870912\n"}, want: container},
		"v2, limit of the pod":  {files: map[string]string{"mountinfo": v2, "cgroup": "0::/pod/c\n", "fs/pod/memory.max": "536870912\n", "fs/pod/c/memory.max": "max\n"}, want: container},
		"v2, no limit":          {files: map[string]string{"mountinfo": v2, "cgroup": "0::/\n", "fs/memory.max": "max\n"}, want: machine},
		"v2, above the machine": {files: map[string]string{"mountinfo": v2, "cgroup": "0::/\n", "fs/memory.max": "68719476736\n"}, want: machine},
		"v2, unreadable":        {files: map[string]string{"mountinfo": v2, "cgroup": "0::/\n", "fs/memory.max": "much\n"}, want: machine, fails: true},
		"v1":                    {files: map[string]string{"mountinfo": v1, "cgroup": "4:memory:/c\n", "fs/c/memory.limit_in_bytes": "536870912\n"}, want: container},
		"v1, no limit":          {files: map[string]string{"mountinfo": v1, "cgroup": "4:memory:/\n", "fs/memory.limit_in_bytes": "9223372036854771712\n"}, want: machine},
		"no cgroup":             {files: map[string]string{"mountinfo": "", "cgroup": ""}, want: machine},
		"no /proc":              {want: machine, fails: true},
	} {
		root := t.TempDir()
		for file, content := range c.files {
			file = filepath.Join(root, file)
			if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(file, []byte(strings.ReplaceAll(content, "ROOT", root)), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		fixture := func() (uint64, error) { return fromCgroup(root+"/mountinfo", root+"/cgroup") }
		if got, err := readLimit(fixture, memlimit.Limit(8192*mib)); got != c.want || (err != nil) != c.fails {
			t.Errorf("%s: %+v, %v; want %+v", name, got, err, c.want)
		}
	}
}

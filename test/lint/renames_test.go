package lint

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"testing"
)

var bareRename = regexp.MustCompile(`\b(os|syscall|unix)\.(Rename\w*|Link)\b`)

// mayRename lists the packages that may call the operating system's rename, each with its reason.
var mayRename = map[string]string{
	"internal/disk":          "implements the seam, whose users face simulated crashes",
	"internal/disk/durable":  "adds the syncs",
	"sim/laboratory/rebuild": "fills a cache, and compares each file before its use",
	"internal/testbed/proc":  "fills a cache of programs for tests",
	"torture":                "controls the faults of a running member",
	"bench/zookeeper":        "fills a cache of downloads",
}

// A rename without a sync of the directory is undone by a power failure, after the command has reported success.
func TestNoBareRename(t *testing.T) {
	renames := map[string]bool{}
	for _, name := range readTree(t).files {
		if filepath.Ext(name) != ".go" || testCode.MatchString(name) {
			continue
		}
		source, err := os.ReadFile(filepath.Join("../..", name))
		if err != nil {
			t.Fatal(err)
		}
		call := bareRename.Find(source)
		if call == nil {
			continue
		}
		dir := path.Dir(name)
		renames[dir] = true
		if mayRename[dir] == "" {
			t.Errorf("%s calls %s, which a power failure can undo; use internal/disk/durable", name, call)
		}
	}
	for dir := range mayRename {
		if !renames[dir] {
			t.Errorf("%s no longer renames: remove the exception", dir)
		}
	}
}

var testCode = regexp.MustCompile(`_test\.go$|^(internal/)?test/|/testdata/`)

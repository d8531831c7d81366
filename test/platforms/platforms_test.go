package platforms

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

var (
	targets = flag.String("platforms", "", "OS/ARCH pairs to build and run, separated by spaces")
	seeds   = flag.Int("seeds", 20, "number of simulator seeds whose trace hashes are compared")
)

func TestPlatforms(t *testing.T) {
	if *targets == "" {
		t.Skip("run by make platforms")
	}
	native := newBuild(t, "linux/amd64")
	for target := range strings.FieldsSeq(*targets) {
		t.Run(strings.ReplaceAll(target, "/", "-"), func(t *testing.T) {
			b := newBuild(t, target)
			if b.emulator == "" {
				t.Log("compiled, not run")
				return
			}
			t.Run("sim", func(t *testing.T) {
				if got, want := b.traceHashes(t), native.traceHashes(t); !maps.Equal(got, want) {
					t.Errorf("trace hashes by seed:\n%v\non linux/amd64:\n%v", got, want)
				}
			})
			t.Run("server", func(t *testing.T) { testServer(t, b, native) })
			t.Run("explore", func(t *testing.T) {
				if got, want := b.play(t), native.play(t); got != want {
					t.Errorf("a film of %d bytes differs from that on linux/amd64, of %d", len(got), len(want))
				}
			})
			t.Run("local", b.testLocal)
			t.Run("bench", b.testBench)
			t.Run("units", b.testUnits)
		})
	}
}

func (b *build) traceHashes(t *testing.T) map[int]string {
	results := filepath.Join(t.TempDir(), "results.ndjson")
	succeed(t, b.command(t, "sim", "--seeds", fmt.Sprintf("1..%d", *seeds), "--out", results))
	text, err := os.ReadFile(results)
	if err != nil {
		t.Fatal(err)
	}
	hashes := map[int]string{}
	for line := range bytes.Lines(text) {
		var run struct {
			Seed int
			Hash string
		}
		if err := json.Unmarshal(line, &run); err != nil {
			t.Fatal(err)
		}
		if run.Hash != "" {
			hashes[run.Seed] = run.Hash
		}
	}
	if len(hashes) != *seeds {
		t.Fatalf("%d hashes for %d seeds", len(hashes), *seeds)
	}
	return hashes
}

// testUnits runs the tests of the packages that depend most on the system and on the size of an int.
func (b *build) testUnits(t *testing.T) {
	flags := []string{"-vet=off", "-count=1", "-exec", b.emulator}
	if b.system == "windows" {
		flags = append(flags, "-skip", "TestOS/replace_an_open_file") // needs NTFS, or a later Wine than 8.0
	}
	for _, pkg := range []string{"internal/base/platform", "internal/disk", "transport", "snapshot"} {
		succeed(t, b.goCommand(t, "test", pkg, flags...))
	}
	succeed(t, b.goCommand(t, "test", "sim", append(flags, "-run", "TestFloatsAreExact")...))
}

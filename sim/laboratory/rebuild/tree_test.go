package rebuild

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

func TestCacheIsStableAndRepaired(t *testing.T) {
	cache := t.TempDir()
	unpack := func(text string) string {
		t.Helper()
		dir, err := (&Tree{Files: fstest.MapFS{"raft/vote.go": {Data: []byte(text)}}, Cache: cache}).Dir()
		if err != nil {
			t.Fatal(err)
		}
		file := filepath.Join(dir, "raft", "vote.go")
		if got, err := os.ReadFile(file); err != nil || string(got) != text {
			t.Fatalf("got %q, want %q: %v", got, text, err)
		}
		return file
	}
	first := unpack("one")
	if err := os.WriteFile(first, []byte("edited"), 0o644); err != nil {
		t.Fatal(err)
	}
	if again, other := unpack("one"), unpack("two"); again != first || other == first {
		t.Errorf("first %s, again %s, other sources %s", first, again, other)
	}
}

func TestTailIsBounded(t *testing.T) {
	var out tail
	for range 100 {
		out.Write([]byte(strings.Repeat("x", 10_000)))
	}
	out.Write([]byte("end"))
	if text := out.String(); len(out.text) > 2*tailBytes || len(text) != tailBytes || !strings.HasSuffix(text, "xend") {
		t.Errorf("holds %d bytes, and returns %d", len(out.text), len(text))
	}
}

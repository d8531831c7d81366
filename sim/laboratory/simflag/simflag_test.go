package simflag

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestOversizedScenarioIsRefused(t *testing.T) {
	name := filepath.Join(t.TempDir(), "large")
	if err := os.WriteFile(name, make([]byte, scenarioBytesMax+1), 0o600); err != nil {
		t.Fatal(err)
	}
	if text, err := ScenarioText(name); !strings.Contains(fmt.Sprint(err), "limit of 1 MiB") {
		t.Errorf("got %d bytes and the error %v, want an error with the limit", len(text), err)
	}
}

// Commands pass a scenario on in JSON and in URLs, where UTF-16 wouldn't survive.
func TestScenarioTextIsDecoded(t *testing.T) {
	name := filepath.Join(t.TempDir(), "a.txt")
	read := func(content string) (string, error) {
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return ScenarioText(name)
	}
	if text, err := read("\xff\xfe#\x00\xe9\x00\r\x00\n\x00"); err != nil || text != "#é\n" {
		t.Errorf("UTF-16: got %q, %v", text, err)
	}
	if _, err := read("nodes 3\n#\xe9\n"); err == nil || !strings.Contains(err.Error(), "a.txt: line 2: the text is not UTF-8") {
		t.Errorf("Latin-1: got %v", err)
	}
}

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

package logging

import (
	"bytes"
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// lostLines returns the number of reports in text, and the lines that they count.
func lostLines(t *testing.T, text string) (reports, lines int) {
	t.Helper()
	for line := range strings.Lines(text) {
		var report struct{ Lines int }
		if err := json.Unmarshal([]byte(line), &report); err != nil {
			t.Fatalf("%v: %s", err, line)
		}
		reports++
		lines += report.Lines
	}
	return reports, lines
}

func TestUnwritableLogIsReported(t *testing.T) {
	t.Chdir(t.TempDir())
	stderr, err := os.Create("stderr")
	if err = errors.Join(err, os.WriteFile("blocked", nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	defer stderr.Close()
	defer func(old *os.File) { os.Stderr = old }(os.Stderr)
	os.Stderr = stderr
	name := filepath.Join("blocked", "member.log")
	o, err := Parse(Flags{Outputs: name, Rotate: true, Rotation: "{}"})
	if err != nil {
		t.Fatal(err)
	}
	o.Unbuffered = true
	log, end, err := o.Open()
	if err != nil {
		t.Fatal(err)
	}
	for range 100 {
		log.Info("lost")
	}
	if err := os.Remove("blocked"); err != nil {
		t.Fatal(err)
	}
	log.Info("kept")
	if err := end(); err != nil {
		t.Fatal(err)
	}
	text, _ := os.ReadFile("stderr")
	if reports, lines := lostLines(t, string(text)); reports != 2 || lines != 100 || !bytes.Contains(text, []byte("member.log")) {
		t.Errorf("want 2 reports that name the file and count 100 lines:\n%s", text)
	}
	if kept, err := os.ReadFile(name); !bytes.Contains(kept, []byte("kept")) {
		t.Errorf("the log is not used again: %q, %v", kept, err)
	}
}

// flappingOutput refuses every other line, as a disk does that others keep nearly full.
type flappingOutput struct{ lines int }

func (f *flappingOutput) Write(line []byte) (int, error) {
	f.lines++
	if f.lines%2 == 1 {
		return 0, errors.New("no space left on device")
	}
	return len(line), nil
}

func TestReportsOfLostLinesAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stderr bytes.Buffer
		w := &watchedOutput{out: &flappingOutput{}, report: New(&stderr, slog.LevelError)}
		const day = 24 * 60 * 60
		for range day {
			_, _ = w.Write([]byte("line\n"))
			time.Sleep(time.Second)
		}
		w.reportRest()
		if reports, lines := lostLines(t, stderr.String()); reports < 24 || reports > 32 || lines != day/2 {
			t.Errorf("%d reports count %d lines in a day, want about one per hour, and %d lines", reports, lines, day/2)
		}
	})
}

package logging

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

func parse(edit func(*Flags)) (Output, error) {
	f := Flags{Level: "info", Outputs: "default", Format: "json", Rotation: "{}"}
	edit(&f)
	return Parse(f)
}

func TestLogFlags(t *testing.T) {
	for _, c := range []struct {
		name string
		edit func(*Flags)
		want string
	}{
		{"defaults", func(*Flags) {}, ""},
		{"zap's levels", func(c *Flags) { c.Level = "fatal" }, ""},
		{"no level", func(c *Flags) { c.Level = "loud" }, "--log-level must be"},
		{"console", func(c *Flags) { c.Format = "console" }, ""},
		{"no format", func(c *Flags) { c.Format = "konsole" }, "unknown log format: konsole, supported values json, console"},
		{"default and a file", func(c *Flags) { c.Outputs = "default,x.log" }, `multi logoutput for "default" is not supported yet`},
		{"stderr and a file", func(c *Flags) { c.Outputs = "stderr,x.log" }, ""},
		{"rotation of a file", func(c *Flags) { c.Rotate, c.Outputs = true, "stderr,x.log" }, ""},
		{"rotation of nothing", func(c *Flags) { c.Rotate = true }, "--log-outputs requires a single file path when --log-rotation-config-json is defined"},
		{"rotation of two", func(c *Flags) { c.Rotate, c.Outputs = true, "a.log,b.log" }, "--log-outputs requires a single file path"},
		{"rotation, no JSON", func(c *Flags) { c.Rotate, c.Outputs, c.Rotation = true, "a.log", "{" }, "log rotation config: "},
		{"rotation, not a number", func(c *Flags) {
			c.Rotate, c.Outputs, c.Rotation = true, "a.log", `{"maxsize": "x"}`
		}, "invalid log rotation config: "},
	} {
		_, err := parse(c.edit)
		if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %v, want %q", c.name, err, c.want)
		}
	}
}

// Lines go to every output and are appended to existing files.
func TestLogFilesAreAppended(t *testing.T) {
	dir := t.TempDir()
	a, b := filepath.Join(dir, "a.log"), filepath.Join(dir, "b.log")
	for range 2 {
		out, err := parse(func(c *Flags) { c.Outputs = a + "," + b + "," + a })
		if err != nil {
			t.Fatal(err)
		}
		log, done, err := out.Open()
		if err != nil {
			t.Fatal(err)
		}
		log.Info("hello", "n", 1)
		log.Debug("below the level")
		if err := done(); err != nil {
			t.Fatal(err)
		}
	}
	for _, path := range []string{a, b} {
		content, err := os.ReadFile(path)
		if err != nil || strings.Count(string(content), "\n") != 2 || !json.Valid(content[:bytes.IndexByte(content, '\n')]) {
			t.Errorf("%s: %q, %v", path, content, err)
		}
	}
	out, err := parse(func(c *Flags) { c.Outputs = filepath.Join(dir, "none", "x.log") })
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := out.Open(); err == nil {
		t.Error("a file in a missing directory was opened")
	}
}

// A file that reaches its size limit becomes a backup.
func TestLogRotation(t *testing.T) {
	path := filepath.Join(t.TempDir(), "x.log")
	out, err := parse(func(c *Flags) {
		c.Rotate, c.Outputs, c.Rotation = true, path, `{"maxsize": 1, "maxbackups": 1}`
	})
	if err != nil {
		t.Fatal(err)
	}
	log, done, err := out.Open()
	if err != nil {
		t.Fatal(err)
	}
	text := strings.Repeat("x", 1000)
	for range 1500 {
		log.Info(text)
	}
	if err := done(); err != nil {
		t.Fatal(err)
	}
	if files, _ := filepath.Glob(filepath.Join(filepath.Dir(path), "x*.log")); len(files) != 2 {
		t.Errorf("files %v", files)
	}
}

func TestConsoleLines(t *testing.T) {
	var out bytes.Buffer
	log := slog.New(newConsoleHandler(&out, slog.LevelInfo))
	log.Info("hello", "a", 1, "took", time.Second)
	log.With("b", "x\ny").Warn("again")
	want := regexp.MustCompile(`^\S+T\S+Z\tinfo\tlogging/logging_test.go:\d+\thello\t\{"a":1,"took":"1s"\}
\S+T\S+Z\twarn\tlogging/logging_test.go:\d+\tagain\t\{"b":"x\\ny"\}
$`)
	if !want.Match(out.Bytes()) {
		t.Errorf("%q", out.String())
	}
}

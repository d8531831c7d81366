package options

import (
	"encoding/json"
	"fmt"
	"os"

	yamlv2 "go.yaml.in/yaml/v2"

	"github.com/holdfast-db/holdfast/server"
)

// YAML reads 010 as the number 8, and no as false. An option that takes text gets the text as it is written.
// etcd refuses such a file.

// literal is a value of the file, or a section, as it is written.
type literal struct {
	text string
	keys map[string]literal
}

// UnmarshalYAML leaves a list empty: items of lists must be strings.
func (l *literal) UnmarshalYAML(unmarshal func(any) error) error {
	if unmarshal(&l.text) != nil && unmarshal(&l.keys) != nil {
		*l = literal{}
	}
	return nil
}

// literals returns the values of a file that parseYAML has accepted.
func literals(text string) (file literal) {
	_ = yamlv2.Unmarshal([]byte(text), &file) // parseYAML has read the same text
	return file
}

// asWritten returns the value of a key: the written text if the option takes text, otherwise the parsed value.
func (s *Set) asWritten(r *row, parsed any, written string) any {
	switch parsed.(type) {
	case bool, json.Number:
		counts := r.isNumber() || r.Name == "auto-compaction-retention" // a text only because it may have a unit
		if written != "" && !r.isTruth() && !counts && !r.isDuration() {
			s.parsedAs[r.Name] = fmt.Sprint(parsed)
			return written
		}
	}
	return parsed
}

// keepEarlierDirs keeps a member in the directories that earlier releases derived from the parsed values: name: 010
// meant 8.etcd. Otherwise the member would start empty after an upgrade.
func (s *Set) keepEarlierDirs() {
	earlier := func(name string) string {
		if s.byName[name].origin.Kind != FromFile {
			return ""
		}
		return s.parsedAs[name]
	}
	keep := func(dir *string, now, before, flag string) {
		if _, err := os.Stat(before); err != nil {
			return
		}
		if _, err := os.Stat(now); os.IsNotExist(err) {
			*dir = before
			s.warn("using %s instead of %s, because an earlier release used that directory: set %s: %q in %s", before, now, flag, before, s.File)
		}
	}
	c := &s.Config
	keep(&c.DataDir, c.DataDir, earlier("data-dir"), "data-dir")
	keep(&c.WALDir, c.WALDir, earlier("wal-dir"), "wal-dir")
	if name := earlier("name"); name != "" && c.DataDir == "" {
		keep(&c.DataDir, server.DefaultDataDir(c.Name), server.DefaultDataDir(name), "data-dir")
	}
}

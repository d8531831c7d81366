package scripts

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// observation has everything that a script can notice of a command.
type observation struct {
	// lines are compared. Each line begins with its kind: exit, out, json, survivor, store or other-store.
	lines  []string
	stderr string // only for people
	err    error  // the case couldn't run
}

// masks replace the values that differ between two runs of one binary. No mask changes the number of columns.
var masks = []struct {
	pattern *regexp.Regexp
	name    string
}{
	{regexp.MustCompile(`\d{4}-?\d\d-?\d\dT[\d:.]+Z`), "TIME"},
	{regexp.MustCompile(`\d{4}-\d\d-\d\d`), "DATE"},
	{regexp.MustCompile(`\w{3} \w{3} +\d+ \d\d:\d\d:\d\d`), "DAY MONTH N TIME"},
	{regexp.MustCompile(`\d\d:\d\d(:\d\d(\.\d+)?)?\b`), "TIME"},
	{regexp.MustCompile(`127\.0\.0\.1:\d+`), "ADDRESS"},
	{regexp.MustCompile(`(\b|v)0\.\d+\.\d+\b`), "VERSION"},
	{regexp.MustCompile(`\b([0-9a-f]{8,}|[A-Z2-7]{26})\b`), "N"},
	{regexp.MustCompile(`\bn[1-4]\b`), "MEMBER"},
	{regexp.MustCompile(`\b(\d+(\.\d+)?(h|ms|m|s|µs))+\b`), "DURATION"},
	{regexp.MustCompile(`\b\d+(\.\d+)? ([KMGT]i|[kMG])?B\b`), "N BYTES"},
	{regexp.MustCompile(`\b[1-9]\d{2,}\b`), "N"},
	{regexp.MustCompile(`(\S) +`), "$1 "},
}

var figure = regexp.MustCompile(`\b(\d+|N)([.,](\d+|N))*\b|---+`)

func mask(line string) string {
	for _, m := range masks {
		line = m.pattern.ReplaceAllString(line, m.name)
	}
	return line
}

// outputLines returns a line for each line of text, and for each field of JSON.
func outputLines(c *command, text string) (lines []string) {
	if c.has(logs) {
		return nil
	}
	for text = strings.ReplaceAll(text, "\r\n", "\n"); text != ""; {
		if fields, rest, ok := cutJSON(text); ok {
			lines = append(lines, fields...)
			text = rest
			continue
		}
		line, rest, ended := strings.Cut(text, "\n")
		if !ended {
			line += "(no newline)"
		}
		lines = append(lines, "out "+line)
		text = rest
	}
	for i := range lines {
		kind, content, _ := strings.Cut(lines[i], " ")
		content = mask(content)
		if c.has(measures) {
			content = figure.ReplaceAllString(strings.TrimSpace(content), "N")
		}
		lines[i] = kind + " " + content
	}
	if c.varies != nil {
		lines = erase(lines, c.varies)
	}
	if c.has(measures | repeats) {
		slices.Sort(lines)
	}
	if c.has(repeats) {
		lines = slices.Compact(lines)
	}
	return lines
}

// cutJSON reads an object or an array that fills the first lines of text.
func cutJSON(text string) (fields []string, rest string, ok bool) {
	if text[0] != '{' && text[0] != '[' {
		return nil, "", false
	}
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	var value any
	if decoder.Decode(&value) != nil {
		return nil, "", false
	}
	layout := "json on one line"
	if strings.Contains(text[:decoder.InputOffset()], "\n") {
		layout = "json on several lines"
	}
	rest, ok = strings.CutPrefix(text[decoder.InputOffset():], "\n")
	return append(flatten("", value), layout), rest, ok
}

func flatten(path string, value any) (fields []string) {
	switch v := value.(type) {
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(v)) {
			fields = append(fields, flatten(path+"."+name, v[name])...)
		}
	case []any:
		for _, item := range v {
			fields = append(fields, flatten(path+"[]", item)...)
		}
	}
	if fields == nil {
		text, _ := json.Marshal(value) // the value came from JSON
		fields = []string{fmt.Sprintf("json %s=%s", path, text)}
	}
	return fields
}

func labeled(label string, lines []string) (result []string) {
	for _, line := range lines {
		result = append(result, label+" "+line)
	}
	return result
}

// without removes one occurrence of each of the others from lines.
func without(lines, others []string) []string {
	lines = slices.Clone(lines)
	for _, other := range others {
		if i := slices.Index(lines, other); i >= 0 {
			lines = slices.Delete(lines, i, i+1)
		}
	}
	return lines
}

package console

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"path"
	"regexp"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync"

	"go.yaml.in/yaml/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/fileformat"
)

// syntaxError is the first error in a value.
type syntaxError struct {
	Line int    `json:"line"` // 0 if unknown
	Text string `json:"text"`
}

// checkSyntax returns nil if data is valid in the syntax, or if the syntax is not "json", "toml" or "yaml".
func checkSyntax(syntax string, data []byte) *syntaxError {
	switch syntax {
	case "json":
		var bad *json.SyntaxError
		if err := json.Unmarshal(data, new(json.RawMessage)); errors.As(err, &bad) {
			return &syntaxError{1 + bytes.Count(data[:max(bad.Offset-1, 0)], []byte("\n")), bad.Error()}
		}
	case "toml":
		var bad *fileformat.Error
		if err := fileformat.CheckTOML(data); errors.As(err, &bad) {
			return &syntaxError{bad.Line, bad.Cause}
		} else if err != nil {
			return &syntaxError{0, err.Error()}
		}
	case "yaml":
		bad, err := parseYAML(data)
		if err != nil {
			data = []byte(fileformat.RepairYAML(strings.ReplaceAll(string(data), "\r\n", "\n")))
			bad, err = parseYAML(data)
		}
		if err != nil {
			return &syntaxError{yamlErrorLine(data), yamlPlace().ReplaceAllString(err.Error(), "")}
		}
		return bad
	}
	return nil
}

// syntaxWarning returns the first mistake that is valid YAML, as "holdfast kv import" reports it, or nil.
func syntaxWarning(syntax string, data []byte) *syntaxError {
	if syntax != "yaml" {
		return nil
	}
	if w := fileformat.YAMLWarning(data); w != nil {
		return &syntaxError{w.Line, w.Cause}
	}
	return nil
}

// parseYAML returns the first duplicate key, or the parser's error.
func parseYAML(data []byte) (*syntaxError, error) {
	for documents := yaml.NewDecoder(bytes.NewReader(data)); ; {
		var document yaml.Node
		if err := documents.Decode(&document); err == io.EOF {
			return nil, nil
		} else if err != nil {
			return nil, err
		}
		if bad := duplicateKey(&document); bad != nil {
			return bad, nil
		}
	}
}

var yamlPlace = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^yaml: (line \d+: )?`) })

// yamlErrorLine returns the line of a syntax error. The parser names the start of the enclosing block, often one line
// early, or no line. So this function searches for the fewest lines that give the same error.
func yamlErrorLine(data []byte) int {
	// For a block that starts in line 1, the message would depend on where the text ends.
	data = append([]byte("\n"), bytes.TrimPrefix(data, []byte("\ufeff"))...)
	ends, end := []int{}, 0
	for text := range bytes.Lines(data) {
		end += len(text)
		ends = append(ends, end)
	}
	_, failure := parseYAML(data)
	if failure == nil {
		return 0
	}
	padding := bytes.Repeat([]byte("\n"), len(ends)) // so that an error about the early end names no real line
	return sort.Search(len(ends)-1, func(line int) bool {
		_, err := parseYAML(slices.Concat(data[:ends[line]], padding))
		return err != nil && err.Error() == failure.Error()
	})
}

// duplicateKey finds a key that a mapping has twice. Decoding into maps would find it too, but in quadratic time.
func duplicateKey(n *yaml.Node) *syntaxError {
	seen := map[[2]string]bool{}
	for i, child := range n.Content {
		if n.Kind == yaml.MappingNode && i%2 == 0 && child.Kind == yaml.ScalarNode {
			name := [2]string{child.ShortTag(), child.Value}
			if seen[name] {
				return &syntaxError{child.Line, "duplicate key " + strconv.Quote(child.Value)}
			}
			seen[name] = true
		}
		if bad := duplicateKey(child); bad != nil {
			return bad
		}
	}
	return nil
}

var (
	jsonObject = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^\{\s*"`) })
	tomlTable  = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?ms)^\[.* = "`) })
)

// guessSyntax returns "json", "toml", "yaml" or "". Nearly any line of text is valid YAML, so only a mapping of
// several lines counts. An INI or .env file can be valid TOML by chance, so TOML needs a table with a quoted string.
func guessSyntax(k key, data []byte) string {
	switch path.Ext(string(k)) {
	case ".json":
		return "json"
	case ".toml":
		return "toml"
	case ".yaml", ".yml":
		return "yaml"
	}
	data = bytes.TrimSpace(data)
	if len(data) > 0 && (data[0] == '{' || data[0] == '[') && json.Valid(data) {
		return "json"
	}
	if path.Ext(string(k)) != ".ini" && tomlTable().Match(data) && fileformat.CheckTOML(data) == nil {
		return "toml"
	}
	var document yaml.Node
	if bytes.ContainsRune(data, '\n') && yaml.Unmarshal(data, &document) == nil && len(document.Content) == 1 && document.Content[0].Kind == yaml.MappingNode {
		if jsonObject().Match(data) { // YAML accepts mistakes such as a trailing comma
			return "json"
		}
		return "yaml"
	}
	return ""
}

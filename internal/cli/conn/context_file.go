package conn

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"go.yaml.in/yaml/v3"

	"github.com/holdfast-db/holdfast/internal/base/textfile"
	"github.com/holdfast-db/holdfast/internal/base/userfile"
)

// contextKeys are the flags that a context can set.
var contextKeys = []string{
	"endpoints", "cacert", "cert", "key", "user", "password", "auth-jwt-token", "timeout", "dial-timeout",
	"insecure-skip-tls-verify", "insecure-transport", "discovery-srv", "discovery-srv-name", "insecure-discovery",
	"keepalive-time", "keepalive-timeout", "max-request-bytes", "max-recv-bytes",
}

// setting is one key of a context. The value is spelled as the flag takes it.
type setting struct {
	value string
	line  int
}

// contextFile is a valid context: it names one cluster, and at most one login.
type contextFile map[string]setting

// errorAt describes a mistake in a context. Callers omit values, which may be passwords.
func errorAt(line int, format string, args ...any) error {
	return fmt.Errorf("line %d: %s", line, fmt.Sprintf(format, args...))
}

// readContext reads a context, and makes its paths independent of the file's directory.
func readContext(path string) (contextFile, error) {
	content, err := userfile.Read(path)
	if err != nil {
		return nil, fmt.Errorf("cannot read the context: %w; name a context's YAML file in --context or $HOLDFAST_CONTEXT", err)
	}
	file, err := parseContext(content)
	if err != nil {
		return nil, inContext(path, err)
	}
	dir, _ := filepath.Split(path) // Join would remove a "..", and so leave a symbolic link in the wrong direction
	for name, s := range file {
		if isPathKey(name) && !filepath.IsAbs(s.value) {
			file[name] = setting{dir + s.value, s.line}
		}
	}
	return file, nil
}

func inContext(path string, err error) error { return fmt.Errorf("context %s, %w", path, err) }

func isPathKey(name string) bool { return name == "cacert" || name == "cert" || name == "key" }

// checkReadable returns an error with the line of a path that can't be opened.
func (s setting) checkReadable(name string) error {
	file, err := os.Open(s.value)
	if err != nil {
		return errorAt(s.line, "%s: %v; name a readable file, by an absolute path or relative to the context's directory", name, err)
	}
	return file.Close()
}

// parseContext checks all of a context, also the keys that a flag will override.
func parseContext(content []byte) (contextFile, error) {
	text, err := textfile.Decode(content)
	if err != nil {
		return nil, err
	}
	mapping, err := onlyMapping(text)
	if err != nil {
		return nil, err
	}
	file := contextFile{}
	for pair := range slices.Chunk(mapping.Content, 2) {
		if err := file.add(pair[0], pair[1]); err != nil {
			return nil, err
		}
	}
	return file, file.checkCombination(mapping.Line)
}

// onlyMapping returns the mapping that is the text's only YAML document.
func onlyMapping(text string) (*yaml.Node, error) {
	if i := strings.IndexFunc(text, func(r rune) bool { return unicode.IsControl(r) && r != '\n' && r != '\t' }); i >= 0 {
		return nil, errorAt(1+strings.Count(text[:i], "\n"), "the line has a control character: remove the character") // the decoder names no line
	}
	var mapping *yaml.Node
	for decoder := yaml.NewDecoder(strings.NewReader(text)); ; {
		var document yaml.Node
		err := decoder.Decode(&document)
		switch {
		case errors.Is(err, io.EOF) && mapping == nil:
			return nil, errorAt(1, `the context is empty: add a line such as "endpoints: [10.0.0.1:2379]"`)
		case errors.Is(err, io.EOF):
			return mapping, nil
		case err != nil:
			return nil, syntaxError(text, err)
		}
		switch top := document.Content[0]; {
		case top.ShortTag() == "!!null": // as after a final ---
		case mapping != nil:
			return nil, errorAt(top.Line, "a second YAML document begins: keep each context in its own file")
		case top.Kind != yaml.MappingNode:
			return nil, errorAt(top.Line, `the file is not a context: write lines of the form "KEY: VALUE", such as "endpoints: [10.0.0.1:2379]"`)
		default:
			mapping = top
		}
	}
}

// syntaxError rewords the decoder's error, which omits the number of the first line.
func syntaxError(text string, err error) error {
	line, cause := 1, strings.TrimPrefix(err.Error(), "yaml: ")
	if anchor, ok := strings.CutPrefix(cause, "unknown anchor '"); ok { // the decoder names no line, and repeats what may be a password
		before, _, _ := strings.Cut(text, "*"+strings.TrimSuffix(anchor, "' referenced"))
		return errorAt(1+strings.Count(before, "\n"), "a value begins with *: put the value in single quotes")
	}
	if before, _, found := strings.Cut(text, "\u00a0"); found {
		return errorAt(1+strings.Count(before, "\n"), "the line has a no-break space, as in text from a web page: type an ordinary space")
	}
	if _, err := fmt.Sscanf(cause, "line %d:", &line); err == nil {
		_, cause, _ = strings.Cut(cause, ": ")
	}
	return errorAt(line, "invalid YAML in or just after this line (%s): indent with spaces, and put IPv6 addresses and passwords in single quotes", cause)
}

func (c contextFile) add(key, value *yaml.Node) error {
	name := key.Value
	if !slices.Contains(contextKeys, name) {
		return errorAt(key.Line, "unknown key %.40q: use one of %s", name, strings.Join(contextKeys, ", "))
	}
	if earlier, ok := c[name]; ok {
		return errorAt(key.Line, "%s is already set in line %d: remove one of the two", name, earlier.line)
	}
	items := []*yaml.Node{value}
	if name == "endpoints" && value.Kind == yaml.SequenceNode && len(value.Content) > 0 {
		items = value.Content
	}
	var values []string
	for _, item := range items {
		if problem := valueProblem(name, item); problem != "" {
			return errorAt(item.Line, "%s %s", name, problem)
		}
		values = append(values, item.Value)
	}
	c[name] = setting{strings.Join(values, ","), key.Line}
	return nil
}

// valueProblem returns the rest of a sentence that begins with the key, or "" for a valid value.
func valueProblem(name string, value *yaml.Node) string {
	switch {
	case value.Anchor != "", value.Kind == yaml.AliasNode, value.Style&yaml.TaggedStyle != 0:
		return "begins with &, * or !, which YAML takes for markup: put the value in single quotes"
	case value.Kind != yaml.ScalarNode && name == "endpoints":
		return "is not a list of addresses: list at least one HOST:PORT or client URL, and put IPv6 addresses in single quotes"
	case value.Kind != yaml.ScalarNode:
		return "is a list or a mapping: write one value"
	case value.Value == "", value.ShortTag() == "!!null":
		return "has no value: add the value, or remove the line"
	}
	return textProblem(name, value.Value)
}

func textProblem(name, text string) string {
	switch name {
	case "endpoints":
		for endpoint := range strings.SplitSeq(text, ",") {
			if len(strings.Fields(endpoint)) != 1 {
				return `has an empty address, or an address with a space: write each HOST:PORT or client URL in its own line, after "- "`
			}
		}
	case "timeout", "dial-timeout", "keepalive-time", "keepalive-timeout":
		if d, err := time.ParseDuration(text); err != nil || d < 0 {
			return "is not a duration: write a number with a unit, such as 5s"
		}
	case "insecure-skip-tls-verify", "insecure-transport", "insecure-discovery":
		if _, err := strconv.ParseBool(text); err != nil {
			return "is not a boolean: write true or false"
		}
	case "max-request-bytes", "max-recv-bytes":
		if n, err := strconv.ParseInt(text, 10, 32); err != nil || n < 0 {
			return "is not a size: write a number of bytes below 2 GiB, such as 4194304"
		}
	}
	return ""
}

// checkCombination checks the keys that require or exclude each other.
func (c contextFile) checkCombination(firstLine int) error {
	if !c.has("endpoints") && !c.has("discovery-srv") {
		return errorAt(firstLine, `the context names no cluster: add a line such as "endpoints: [10.0.0.1:2379]"`)
	}
	for _, pair := range [][2]string{{"cert", "key"}, {"key", "cert"}, {"password", "user"}} {
		if c.has(pair[0]) && !c.has(pair[1]) {
			return errorAt(c[pair[0]].line, "%s requires %s: set both, or neither", pair[0], pair[1])
		}
	}
	for _, pair := range [][2]string{{"discovery-srv", "endpoints"}, {"auth-jwt-token", "user"}} {
		if c.has(pair[0]) && c.has(pair[1]) {
			return errorAt(c[pair[0]].line, "%s and %s exclude each other: remove one of the two", pair[0], pair[1])
		}
	}
	return nil
}

func (c contextFile) has(name string) bool { return c[name].value != "" }

// lists reports whether each endpoint is one of the context's, in any spelling. Names are not resolved, because DNS must
// not decide where credentials go.
func (c contextFile) lists(endpoints []string) bool {
	listed := strings.Split(c["endpoints"].value, ",")
	for _, endpoint := range endpoints {
		scheme, address := normalized(endpoint)
		matches := func(own string) bool {
			ownScheme, ownAddress := normalized(own)
			return address == ownAddress && c.permitsScheme(scheme, ownScheme)
		}
		if !slices.ContainsFunc(listed, matches) {
			return false
		}
	}
	return true
}

// permitsScheme reports whether a scheme may replace the scheme of one of the context's endpoints. Either may be "".
// The context's credentials must not travel in plaintext unless the context itself sends them so.
func (c contextFile) permitsScheme(scheme, own string) bool {
	if scheme == "" || own != "" {
		return scheme == "" || scheme == own
	}
	mayUseTLS := strings.Contains(c["endpoints"].value, "https://") ||
		slices.ContainsFunc([]string{"cacert", "cert", "insecure-skip-tls-verify", "insecure-transport"}, c.has)
	return scheme == "https" || scheme == "http" && !mayUseTLS
}

// normalized returns an endpoint's scheme, which may be "", and its address without a trailing slash, with a host name in
// lower case, and with an IP address in its canonical form.
func normalized(endpoint string) (scheme, address string) {
	endpoint = strings.TrimRight(strings.TrimSpace(endpoint), "/")
	network, address := (&Diagnosis{Endpoint: endpoint}).Address()
	if address != endpoint {
		scheme, _, _ = strings.Cut(endpoint, ":")
	}
	host, port, err := net.SplitHostPort(address)
	if err != nil || network != "tcp" {
		return scheme, address
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return scheme, net.JoinHostPort(ip.Unmap().String(), port)
	}
	return scheme, net.JoinHostPort(strings.ToLower(host), port)
}

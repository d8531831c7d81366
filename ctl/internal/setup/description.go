package setup

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/holdfast-db/holdfast/internal/base/suggest"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/server/options"
)

const (
	descriptionFile     = "cluster.yaml"
	descriptionBytesMax = 64 << 10
	// entriesMax limits each section of a description.
	entriesMax = 100

	defaultName       = "cluster"
	defaultClientPort = 2379
	defaultBackupPort = 2383
	oneYear           = 365 * 24 * time.Hour
	caLifetime        = 10 * oneYear
)

// description is the content of cluster.yaml.
type description struct {
	name     string // labels the cluster in Prometheus
	members  []member
	names    []string      // by which clients reach any member, as through a load balancer
	backup   address       // of the backup follower's metrics; zero if its machine is unknown
	lifetime time.Duration // of new certificates
	settings []setting
}

type member struct {
	Name string `json:"name"`
	address
	names    []string // further names and addresses of the machine
	listen   string   // the IP address to bind, if the description gives one
	settings []setting
	line     int
}

// address is a host and a port. A member serves clients at Port, peers at Port+1 and metrics at Port+2.
type address struct {
	Host string `json:"host"`
	Port int    `json:"port"`
}

// setting is a key of a member's configuration file, with its value as written.
type setting struct{ key, value *yaml.Node }

func (a address) at(offset int) string { return net.JoinHostPort(a.Host, strconv.Itoa(a.Port+offset)) }
func (a address) clientURL() string    { return "https://" + a.at(0) }
func (a address) peerURL() string      { return "https://" + a.at(1) }

func memberNamed(members []member, name string) (member, bool) {
	i := slices.IndexFunc(members, func(m member) bool { return m.Name == name })
	if i < 0 {
		return member{}, false
	}
	return members[i], true
}

// A name becomes a file's name and a word in printed commands, so the patterns admit nothing that a shell interprets.
var (
	namePattern = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[A-Za-z0-9][\w.-]{0,49}$`) })
	// The last label has a letter, so that a mistyped IPv4 address is not taken for a name.
	hostPattern = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^(\w[\w-]*\.)*(\d[\w-]*)?[a-z][\w-]*$`) })
)

// checkName accepts the name of a member or an application.
func checkName(name string) error {
	switch lower := strings.ToLower(name); {
	case !namePattern().MatchString(name) || strings.HasSuffix(lower, ".tar"):
		return fmt.Errorf("%q is not a valid name: use up to 50 letters, digits, dots, hyphens and underscores, and begin with a letter or digit", name)
	case lower == adminHolder || lower == backupUser || lower == rootUser:
		return fmt.Errorf("the name %q is reserved for the cluster's own users: choose another name", name)
	}
	return nil
}

// checkMemberName also refuses the description's own keys, and the names of settings. A line with the wrong indentation
// would otherwise add a member, because a value such as 90d or warn is a valid host name.
func checkMemberName(name string) error {
	if key := strings.ToLower(name); new(description).fields()[key] != nil || new(member).fields()[key] != nil {
		return fmt.Errorf("%q is a key of the description, and can't be a member's name: check its indentation, or choose another name", name)
	}
	if isSetting(name) {
		return fmt.Errorf(`%q is a setting, and can't be a member's name: move the line below "settings:", or choose another name`, name)
	}
	return checkName(name)
}

func isSetting(name string) bool {
	return slices.ContainsFunc(options.Table(), func(group options.Group) bool {
		return slices.ContainsFunc(group.Options, func(o options.Option) bool { return strings.EqualFold(o.Name, name) })
	})
}

// parseHost returns the canonical form of a host name or an IP address.
func parseHost(text string) (string, error) {
	if ip, err := netip.ParseAddr(strings.TrimSuffix(strings.TrimPrefix(text, "["), "]")); err == nil {
		if ip = ip.Unmap(); ip.IsUnspecified() || ip.IsMulticast() || ip.Zone() != "" {
			return "", fmt.Errorf("other machines can't dial %q: write the machine's own address, without a zone", text)
		}
		return ip.String(), nil
	}
	host := strings.ToLower(strings.TrimSuffix(text, "."))
	if len(host) > 253 || !hostPattern().MatchString(host) {
		return "", fmt.Errorf("%q is neither a host name nor an IP address: write it as in 10.0.0.1, fd00::1 or db1.example.com, without a scheme", text)
	}
	return host, nil
}

// parseAddress reads HOST or HOST:PORT.
func parseAddress(text string, defaultPort int) (a address, err error) {
	host, port, err := net.SplitHostPort(text)
	if err != nil || strings.Contains(text, "/") {
		host, port = text, strconv.Itoa(defaultPort)
	}
	if a.Host, err = parseHost(host); err != nil {
		return a, err
	}
	if a.Port, err = strconv.Atoi(port); err != nil || a.Port < 1 || a.Port > 65533 {
		return a, fmt.Errorf("the port of %q is invalid: write a number from 1 to 65533", text)
	}
	return a, nil
}

// lineError is a fault at a line of the description.
type lineError struct {
	line int
	err  error
}

func (e *lineError) Error() string { return fmt.Sprintf("line %d: %v", e.line, e.err) }

// atLine adds a line to an error that has none. It returns nil for nil.
func atLine(line int, err error) error {
	if err == nil || errors.As(err, new(*lineError)) {
		return err
	}
	return &lineError{line, err}
}

// parseDescription validates all of a description, including the settings that each member would get.
func parseDescription(content []byte) (*description, error) {
	if len(content) > descriptionBytesMax {
		return nil, fmt.Errorf("the file is larger than %d KiB: check that it is a cluster's description", descriptionBytesMax>>10)
	}
	root, err := options.ParseDocument(content)
	if err != nil {
		return nil, err
	}
	d := &description{name: defaultName, lifetime: oneYear}
	if err := readFields(root, d.fields()); err != nil {
		return nil, err
	}
	if len(d.members) == 0 {
		return nil, atLine(max(root.Line, 1), errors.New(`the description has no members: list them below "members:", as in "  n1: 10.0.0.1"`))
	}
	for _, m := range d.members {
		if err := d.checkSettings(m); err != nil {
			return nil, err
		}
	}
	return d, nil
}

// fields returns the readers of the top-level keys.
func (d *description) fields() fields {
	return fields{
		"name":                 scalar(d.readName),
		"members":              func(n *yaml.Node) error { return eachEntry(n, d.readMember) },
		"names":                hostList(&d.names),
		"backup":               scalar(func(text string) (err error) { d.backup, err = parseAddress(text, defaultBackupPort); return err }),
		"certificate-lifetime": scalar(d.readLifetime),
		"settings":             settingList(&d.settings),
	}
}

// fields returns the readers of the keys in a member's section.
func (m *member) fields() fields {
	return fields{
		"address":  scalar(func(text string) (err error) { m.address, err = parseAddress(text, defaultClientPort); return err }),
		"names":    hostList(&m.names),
		"listen":   scalar(m.readListen),
		"settings": settingList(&m.settings),
	}
}

func (d *description) readName(text string) error {
	if !namePattern().MatchString(text) {
		return checkName(text)
	}
	d.name = text
	return nil
}

func (d *description) readLifetime(text string) (err error) {
	if strings.HasSuffix(text, "m") { // people mean months, and the cluster would stop within the hour
		return fmt.Errorf("the lifetime %q is in minutes: write days, such as 90d", text)
	}
	if d.lifetime, err = cli.ParseDuration(text); err != nil || d.lifetime < time.Second || d.lifetime > caLifetime {
		return fmt.Errorf("the lifetime %q is invalid: write a duration from 1s to 3650d, such as 90d", text)
	}
	return nil
}

// readMember reads "NAME: ADDRESS", or a name with a section.
func (d *description) readMember(key, value *yaml.Node) error {
	m := member{Name: key.Value, line: key.Line}
	read := m.fields()["address"]
	if value.Kind == yaml.MappingNode {
		read = func(n *yaml.Node) error { return readFields(n, m.fields()) }
	}
	if err := cmp.Or(checkMemberName(m.Name), read(value)); err != nil {
		return err
	}
	if m.Host == "" {
		return fmt.Errorf(`%s has no address: write it as in "%[1]s: 10.0.0.1", or add "address:" to the member's section`, m.Name)
	}
	for _, other := range d.members {
		if other.Host == m.Host && max(other.Port-m.Port, m.Port-other.Port) <= 2 {
			return fmt.Errorf("%s and %s would share a port on %s: give each member its own machine", other.Name, m.Name, m.Host)
		}
	}
	d.members = append(d.members, m)
	return nil
}

func (m *member) readListen(text string) error {
	ip, err := netip.ParseAddr(text)
	if err != nil || ip.Zone() != "" {
		return fmt.Errorf("%q is not an IP address: write an address of the machine, or 0.0.0.0 for all of them", text)
	}
	m.listen = ip.String()
	return nil
}

// fields has the reader for each key of a section.
type fields map[string]func(*yaml.Node) error

func readFields(section *yaml.Node, known fields) error {
	return eachEntry(section, func(key, value *yaml.Node) error {
		if read := known[key.Value]; read != nil {
			return read(value)
		}
		keys := slices.Sorted(maps.Keys(known))
		return fmt.Errorf("unknown key %q%s: check its indentation; the keys at this level are %s", key.Value, suggest.DidYouMean(key.Value, keys, ""), strings.Join(keys, ", "))
	})
}

func isEmpty(n *yaml.Node) bool { return n.Kind == 0 || n.Tag == "!!null" }

// eachEntry visits the keys of a section, and adds the key's line to an error. Keys that differ only in case count as
// equal, as they do in a configuration file and on some file systems.
func eachEntry(section *yaml.Node, visit func(key, value *yaml.Node) error) error {
	switch {
	case isEmpty(section):
		return nil
	case section.Kind != yaml.MappingNode:
		return atLine(section.Line, errors.New(`expected lines of the form "key: value", with a space after the colon and no leading hyphen`))
	case len(section.Content) > 2*entriesMax:
		return atLine(section.Line, fmt.Errorf("the section has more than %d keys: remove some", entriesMax))
	}
	lines := map[string]int{}
	for pair := range slices.Chunk(section.Content, 2) {
		key, value := pair[0], cmp.Or(pair[1].Alias, pair[1])
		if key.Kind != yaml.ScalarNode {
			return atLine(key.Line, errors.New("the key is not a plain word: correct the line"))
		}
		if first, repeated := lines[strings.ToLower(key.Value)]; repeated {
			return atLine(key.Line, fmt.Errorf("%q repeats the key of line %d: keep only one of the two", key.Value, first))
		}
		lines[strings.ToLower(key.Value)] = key.Line
		if err := visit(key, value); err != nil {
			return atLine(key.Line, err)
		}
	}
	return nil
}

// scalar returns a reader of a single value, which skips an empty value.
func scalar(read func(string) error) func(*yaml.Node) error {
	return func(n *yaml.Node) error {
		switch {
		case isEmpty(n):
			return nil
		case n.Kind != yaml.ScalarNode:
			return errors.New("expected a single value, found a list or a section: put an IPv6 address with brackets in quotes")
		}
		return read(strings.TrimSpace(n.Value))
	}
}

// hostList returns a reader of one host or a list of hosts.
func hostList(hosts *[]string) func(*yaml.Node) error {
	add := scalar(func(text string) error {
		host, err := parseHost(text)
		*hosts = append(*hosts, host)
		return err
	})
	return func(n *yaml.Node) error {
		if n.Kind != yaml.SequenceNode {
			return add(n)
		}
		for _, item := range n.Content {
			if err := add(item); err != nil {
				return atLine(item.Line, err)
			}
		}
		return nil
	}
}

const newDescription = `# The description of a Holdfast cluster. After an edit, run "holdfast init" on this folder again.
name: %s

# NAME: HOST uses the ports 2379 (clients), 2380 (peers) and 2381 (metrics). HOST:PORT uses PORT and the next two ports.
members:
%s
# The machine of the continuous backup, for Prometheus.
%s

certificate-lifetime: 365d

# Settings of all members, as in a configuration file. "holdfast serve --help" lists them.
settings:
  auto-compaction-retention: 24h
`

// describe returns the first description of a cluster, from the arguments NAME=ADDRESS and the flag --backup.
func describe(name string, members []string, backup string) ([]byte, error) {
	var lines strings.Builder
	for _, arg := range members {
		name, text, found := strings.Cut(arg, "=")
		if !found {
			return nil, fmt.Errorf("%q is not a member: write NAME=HOST, as in n1=10.0.0.1", arg)
		}
		_, err := parseAddress(text, defaultClientPort)
		if err = cmp.Or(checkMemberName(name), err); err != nil {
			return nil, err
		}
		fmt.Fprintf(&lines, "  %s: %s\n", yamlWord(name), yamlWord(text))
	}
	backupLine := "#backup: 10.0.0.9"
	if backup != "" {
		backupLine = "backup: " + yamlWord(backup)
	}
	if !namePattern().MatchString(name) {
		name = defaultName
	}
	return fmt.Appendf(nil, newDescription, yamlWord(name), &lines, backupLine), nil
}

// yamlWord quotes a string if YAML would read it as anything else.
func yamlWord(text string) string {
	encoded, _ := yaml.Marshal(text) // a string always has an encoding
	return strings.TrimSpace(string(encoded))
}

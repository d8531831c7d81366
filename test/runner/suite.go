// Package runner performs the same steps on real clusters of Holdfast and of etcd, for the subcommands of
// test/trials. It needs no privileges, and its proxies need Linux. Each subcommand lists its flags with -h, and its make
// target passes them on, as in make procedures ARGS='-run ^restore -v'.
//
// After the last step, a member serves if within 30 seconds it accepts a write and returns every acknowledged key in a
// linearizable and a local read; a Holdfast member must also vote. Two seconds later it must do so again. After a
// rollback, the later keys must be gone. Both servers get the same flags and default timeouts, and up to three restarts
// if a member exits. Without etcd's result, every Holdfast member must serve.
//
// All addresses are on loopback, and TCP proxies simulate firewalls and DNS. A blocked connection opens and then
// hangs, and a name without a record is an address that refuses connections.
//
// suite.go has the command line, and run.go runs the trials. The steps of a trial are in trial.go (processes and files),
// admin.go (requests), tls.go (certificates) and links.go (proxies). ledger.go records the acknowledged keys, and
// verdict.go decides which members serve.
package runner

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// The servers. Previous is the last release of Holdfast.
const Holdfast, Etcd, Previous = "holdfast", "etcd", "previous"

// Programs are the absolute paths of the binaries.
type Programs struct{ Holdfast, Previous, Etcd, Etcdctl, Etcdutl string }

// Suite is a subcommand that runs named cases.
type Suite struct {
	Command   string
	Noun      string // for a case, in messages
	Names     []string
	Parallel  int  // the default of -parallel
	EtcdTools bool // trials of Holdfast need etcd, etcdctl and etcdutl too
	Previous  bool // the previous release runs whenever both other servers do
	Releases  bool // the servers are always Holdfast and its last release
	// Timed marks a comparison of speed. Holdfast and its release are then built with profile-guided optimization,
	// -server takes any list of servers, and -o takes markdown.
	Timed bool
	Run   func(context.Context, Options) error
}

// Options are the parsed flags.
type Options struct {
	suite    Suite
	match    *regexp.Regexp
	servers  []string
	holdfast string // "" to build this checkout
	previous string // "" to build the last release
	etcdDir  string // "" to build the pinned version
	logs     string // "" to keep no logs
	parallel int
	json     bool
	verbose  bool
	Markdown bool // the output is for the manual
}

// Main parses the flags and runs the suite. It exits with code 2 for a wrong flag, and with code 1 for a failure.
func (s Suite) Main() {
	o, err := s.parseFlags()
	if err != nil {
		fmt.Fprintln(os.Stderr, s.Command+":", err)
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err = s.Run(ctx, o)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, s.Command+":", err)
		os.Exit(1)
	}
}

func (s Suite) parseFlags() (o Options, err error) {
	pattern := flag.String("run", "", "run only the "+s.Noun+"s whose names match this regular expression")
	defaultServers, servers, formats := "both", "holdfast, etcd or both", "text or json"
	if s.Timed {
		defaultServers, servers, formats = "holdfast,previous,etcd", "a comma-separated list of holdfast, previous and etcd", "text, json or markdown"
	}
	var server string
	if !s.Releases {
		flag.StringVar(&server, "server", defaultServers, servers)
		flag.StringVar(&o.etcdDir, "etcd-dir", "", "directory with etcd, etcdctl and etcdutl (default: build the pinned version)")
	}
	output := flag.String("o", "text", "output format: "+formats)
	flag.StringVar(&o.holdfast, "holdfast", "", "Holdfast binary to test (default: build this checkout)")
	flag.StringVar(&o.logs, "logs", "", "directory in which to save the logs")
	flag.IntVar(&o.parallel, "parallel", s.Parallel, "number of "+s.Noun+"s to run concurrently")
	flag.BoolVar(&o.verbose, "v", false, "print the errors behind each result")
	if s.Previous || s.Releases {
		flag.StringVar(&o.previous, "previous", "", "binary of the previous release (default: build the last release)")
	}
	flag.Parse()
	o.suite, o.servers = s, s.parseServers(server)
	o.json, o.Markdown = *output == "json", s.Timed && *output == "markdown"
	if o.match, err = regexp.Compile(*pattern); err != nil {
		return o, fmt.Errorf("-run: %w", err)
	}
	switch {
	case !slices.ContainsFunc(s.Names, o.match.MatchString):
		return o, fmt.Errorf("no %s matches %q; use a name such as %q", s.Noun, *pattern, s.Names[0])
	case o.servers == nil:
		return o, errors.New("-server takes " + servers)
	case !o.json && !o.Markdown && *output != "text":
		return o, errors.New("-o takes " + formats)
	case o.parallel < 1:
		return o, errors.New("-parallel must be at least 1")
	case flag.NArg() > 0:
		return o, fmt.Errorf("unexpected argument %q; select %ss with -run", flag.Arg(0), s.Noun)
	}
	return o, nil
}

// parseServers returns the servers that a value of -server selects, or nil if the value is invalid.
func (s Suite) parseServers(value string) []string {
	switch {
	case s.Releases:
		return []string{Holdfast, Previous}
	case value == "both" && s.Previous:
		return []string{Holdfast, Etcd, Previous}
	case value == "both":
		return []string{Holdfast, Etcd}
	case value != Holdfast && value != Etcd && !s.Timed:
		return nil
	}
	servers := strings.Split(value, ",")
	for _, server := range servers {
		if !slices.Contains([]string{Holdfast, Previous, Etcd}, server) {
			return nil
		}
	}
	return servers
}

// Print writes results to standard output: as JSON if the flags say so, and otherwise with table.
func (o Options) Print(results any, table func(io.Writer)) error {
	if !o.json {
		table(os.Stdout)
		return nil
	}
	encoder := json.NewEncoder(os.Stdout)
	encoder.SetIndent("", "  ")
	return encoder.Encode(results)
}

// Selects reports whether the flags select a case on a server.
func (o Options) Selects(name, server string) bool {
	return o.match.MatchString(name) && slices.Contains(o.servers, server)
}

// findPrograms builds the binaries that the jobs need and the flags don't name.
func (o Options) findPrograms(ctx context.Context, jobs []*Job, dir string) (bin Programs, err error) {
	find := func(given string, build func() (string, error)) (path string) {
		switch {
		case err != nil:
		case given == "":
			path, err = build()
		default:
			if _, err = os.Stat(given); err == nil {
				path, err = filepath.Abs(given)
			}
		}
		return path
	}
	etcdTool := func(name string) string {
		given := ""
		if o.etcdDir != "" {
			given = filepath.Join(o.etcdDir, name)
		}
		return find(given, func() (string, error) { return proc.Peer(ctx, name) })
	}
	current, released := proc.ServerUnderTest, proc.Released
	if o.suite.Timed {
		current, released = proc.Optimized, proc.OptimizedAt
	}
	if slices.ContainsFunc(jobs, func(j *Job) bool { return j.Server == Holdfast }) {
		bin.Holdfast = find(o.holdfast, func() (string, error) { return current(ctx, dir) })
	}
	if slices.ContainsFunc(jobs, func(j *Job) bool { return j.Server == Previous }) {
		bin.Previous = find(o.previous, func() (string, error) { return released(ctx, proc.Releases[0]) })
	}
	if o.suite.EtcdTools {
		bin.Etcd, bin.Etcdctl, bin.Etcdutl = etcdTool("etcd"), etcdTool("etcdctl"), etcdTool("etcdutl")
	} else if slices.ContainsFunc(jobs, func(j *Job) bool { return j.Server == Etcd }) {
		bin.Etcd = etcdTool("etcd")
	}
	return bin, err
}

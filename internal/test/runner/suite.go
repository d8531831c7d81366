// Package runner performs the same steps on real clusters of Holdfast and of etcd, for the commands procedures and
// applications. It needs Linux, but no privileges.
//
// suite.go has the command line and runs the trials. The steps of a trial are in trial.go (processes and files),
// admin.go (requests), tls.go (certificates) and links.go (proxies). verdict.go decides which members serve.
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
	"syscall"
	"time"

	"github.com/holdfast-db/holdfast/internal/test/campaign"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// The servers.
const Holdfast, Etcd = "holdfast", "etcd"

// Programs are the absolute paths of the binaries.
type Programs struct{ Holdfast, Etcd, Etcdutl string }

// Suite is a command that runs named cases.
type Suite struct {
	Command  string // also the name of the manual's page
	Noun     string // for a case, in messages
	Names    []string
	Parallel int // the default of -parallel
	Run      func(context.Context, Options) error
}

// Options are the parsed flags.
type Options struct {
	names    []string
	selected []int // indexes of names
	servers  []string
	holdfast string // "" to build this checkout
	etcdDir  string // "" to build the pinned version
	logs     string // "" to keep no logs
	parallel int
	json     bool
	verbose  bool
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
	server := flag.String("server", "both", "holdfast, etcd or both")
	output := flag.String("o", "text", "output format: text or json")
	flag.StringVar(&o.holdfast, "holdfast", "", "Holdfast binary to test (default: build this checkout)")
	flag.StringVar(&o.etcdDir, "etcd-dir", "", "directory with etcd and etcdutl (default: build the pinned version)")
	flag.StringVar(&o.logs, "logs", "", "directory in which to save the logs")
	flag.IntVar(&o.parallel, "parallel", s.Parallel, "number of "+s.Noun+"s to run concurrently")
	flag.BoolVar(&o.verbose, "v", false, "print the errors behind each result")
	flag.Parse()
	o.names, o.json = s.Names, *output == "json"
	o.servers = map[string][]string{"both": {Holdfast, Etcd}, Holdfast: {Holdfast}, Etcd: {Etcd}}[*server]
	match, err := regexp.Compile(*pattern)
	if err != nil {
		return o, fmt.Errorf("-run: %w", err)
	}
	for i, name := range s.Names {
		if match.MatchString(name) {
			o.selected = append(o.selected, i)
		}
	}
	switch {
	case o.selected == nil:
		return o, fmt.Errorf("no %s matches %q; docs/%s.md lists the names", s.Noun, *pattern, s.Command)
	case o.servers == nil:
		return o, errors.New("-server takes holdfast, etcd or both")
	case !o.json && *output != "text":
		return o, errors.New("-o takes text or json")
	case o.parallel < 1:
		return o, errors.New("-parallel must be at least 1")
	case flag.NArg() > 0:
		return o, fmt.Errorf("unexpected argument %q; select %ss with -run", flag.Arg(0), s.Noun)
	}
	return o, nil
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

// Outcome is the result of a trial.
type Outcome interface {
	String() string
	Details() []string // lines for -v
}

// Pair has the outcomes of one case. The outcome of a server that didn't run is zero.
type Pair[O Outcome] struct {
	Index          int // in Suite.Names
	Holdfast, Etcd O
}

// Run calls perform for each selected case and server. It omits the cases that ctx interrupted.
func Run[O Outcome](ctx context.Context, o Options, perform func(t *Trial, index int) O) ([]*Pair[O], error) {
	dir, err := os.MkdirTemp("", "holdfast-trials-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	bin, err := findPrograms(ctx, o, dir)
	if err != nil {
		return nil, err
	}
	progress := &campaign.Progress{Output: os.Stderr, Verbose: o.verbose, Total: len(o.selected) * len(o.servers)}
	pairs := make([]*Pair[O], len(o.selected))
	err = campaign.Run(ctx, len(pairs), o.parallel, dir, func(i int, dir string) error {
		index, outcomes := o.selected[i], map[string]O{}
		for _, server := range o.servers {
			t, began := NewTrial(ctx, server, bin, filepath.Join(dir, server)), time.Now()
			out := perform(t, index)
			if err := t.Close(o.logs, o.names[index]); err != nil || ctx.Err() != nil {
				return err
			}
			outcomes[server] = out
			progress.Add(o.names[index]+", "+server, fmt.Sprintf("%s (%.0f s)", out, time.Since(began).Seconds()), out.Details()...)
		}
		pairs[i] = &Pair[O]{index, outcomes[Holdfast], outcomes[Etcd]}
		return nil
	})
	return slices.DeleteFunc(pairs, func(p *Pair[O]) bool { return p == nil }), err
}

// findPrograms builds the binaries that the flags don't name. Procedures need etcd's programs on either server.
func findPrograms(ctx context.Context, o Options, dir string) (bin Programs, err error) {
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
	if slices.Contains(o.servers, Holdfast) {
		bin.Holdfast = find(o.holdfast, func() (string, error) { return proc.ServerUnderTest(ctx, dir) })
	}
	bin.Etcd, bin.Etcdutl = etcdTool("etcd"), etcdTool("etcdutl")
	return bin, err
}

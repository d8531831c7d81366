// Command procedures runs operators' procedures on real clusters of Holdfast and of etcd, and fails if Holdfast doesn't
// serve where etcd does. It needs Linux, but no privileges.
//
//	go run ./internal/test/procedures                      all procedures on both servers, as a table
//	go run ./internal/test/procedures -run restore -v      some procedures, with the log lines of failed members
//	go run ./internal/test/procedures -server holdfast -holdfast bin/holdfast
//	go run ./internal/test/procedures -o json
//
// In reading order: procedure.go defines a procedure. The procedures are in network.go, addresses.go, tls.go,
// membership.go, restarts.go, disks.go and restores.go. Their steps are in trial.go (processes and files), admin.go
// (requests) and links.go (proxies). verdict.go decides which members serve, result.go compares the servers, and
// exceptions.go lists the permitted refusals.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"

	"github.com/holdfast-db/holdfast/internal/proc"
	"github.com/holdfast-db/holdfast/internal/test/campaign"
)

const holdfast, etcd = "holdfast", "etcd"

// programs are the absolute paths of the binaries.
type programs struct{ holdfast, etcd, etcdutl string }

type options struct {
	match    *regexp.Regexp
	servers  []string
	holdfast string // "" to build this checkout
	etcdDir  string // "" to build the pinned version
	logs     string // "" to keep no logs
	parallel int
	json     bool
	verbose  bool
}

func main() {
	o, err := parseFlags()
	if err != nil {
		fmt.Fprintln(os.Stderr, "procedures:", err)
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err = run(ctx, o)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "procedures:", err)
		os.Exit(1)
	}
}

func parseFlags() (o options, err error) {
	pattern := flag.String("run", "", "run only the procedures whose names match this regular expression")
	server := flag.String("server", "both", "holdfast, etcd or both")
	output := flag.String("o", "text", "output format: text or json")
	flag.StringVar(&o.holdfast, "holdfast", "", "Holdfast binary to test (default: build this checkout)")
	flag.StringVar(&o.etcdDir, "etcd-dir", "", "directory with etcd and etcdutl (default: build the pinned version)")
	flag.StringVar(&o.logs, "logs", "", "directory in which to save the members' logs")
	flag.IntVar(&o.parallel, "parallel", 6, "number of procedures to run concurrently")
	flag.BoolVar(&o.verbose, "v", false, "print the last error and warning of each member that doesn't serve")
	flag.Parse()
	o.json = *output == "json"
	o.servers = map[string][]string{"both": {holdfast, etcd}, holdfast: {holdfast}, etcd: {etcd}}[*server]
	o.match, err = regexp.Compile(*pattern)
	switch {
	case err != nil:
		return o, fmt.Errorf("-run: %w", err)
	case !slices.ContainsFunc(procedures, func(p procedure) bool { return o.match.MatchString(p.name) }):
		return o, fmt.Errorf("no procedure matches %q; docs/procedures.md lists the names", *pattern)
	case o.servers == nil:
		return o, errors.New("-server takes holdfast, etcd or both")
	case !o.json && *output != "text":
		return o, errors.New("-o takes text or json")
	case o.parallel < 1:
		return o, errors.New("-parallel must be at least 1")
	case flag.NArg() > 0:
		return o, fmt.Errorf("unexpected argument %q; select procedures with -run", flag.Arg(0))
	}
	return o, nil
}

func run(ctx context.Context, o options) error {
	dir, err := os.MkdirTemp("", "holdfast-procedures-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	bin, err := findPrograms(ctx, o, dir)
	if err != nil {
		return err
	}
	results, err := runAll(ctx, o, bin, dir)
	if o.json {
		encoder := json.NewEncoder(os.Stdout)
		encoder.SetIndent("", "  ")
		err = errors.Join(err, encoder.Encode(results))
	} else {
		writeTable(os.Stdout, results)
	}
	for _, r := range results {
		if r.Failure != "" {
			err = errors.Join(err, fmt.Errorf("%s: %s", r.Name, r.Failure))
		}
	}
	return err
}

// findPrograms builds the binaries that the flags don't name. Procedures need etcd's programs on either server.
func findPrograms(ctx context.Context, o options, dir string) (bin programs, err error) {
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
	if slices.Contains(o.servers, holdfast) {
		bin.holdfast = find(o.holdfast, func() (string, error) { return proc.ServerUnderTest(ctx, dir) })
	}
	bin.etcd, bin.etcdutl = etcdTool("etcd"), etcdTool("etcdutl")
	return bin, err
}

// runAll returns the results of the selected procedures, without those that ctx interrupted.
func runAll(ctx context.Context, o options, bin programs, dir string) ([]result, error) {
	selected := slices.DeleteFunc(slices.Clone(procedures), func(p procedure) bool { return !o.match.MatchString(p.name) })
	progress := &campaign.Progress{Output: os.Stderr, Verbose: o.verbose, Total: len(selected) * len(o.servers)}
	results := make([]result, len(selected))
	err := campaign.Run(ctx, len(selected), o.parallel, dir, func(i int, dir string) error {
		p, outcomes := selected[i], map[string]*outcome{}
		for _, server := range o.servers {
			t := newTrial(ctx, server, bin, filepath.Join(dir, server))
			out := t.run(p)
			if err := t.close(o.logs, p.name); err != nil || ctx.Err() != nil {
				return err
			}
			outcomes[server] = out
			progress.Add(p.name+", "+server, fmt.Sprintf("%s (%.0f s)", out, out.Seconds), out.details()...)
		}
		results[i] = compare(p, outcomes[holdfast], outcomes[etcd])
		return nil
	})
	return slices.DeleteFunc(results, func(r result) bool { return r.Name == "" }), err
}

package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

// options are the command's flags.
type options struct {
	suite   string        // common, e2e or integration
	dir     string        // for binaries and the suite's working folder
	pattern string        // top-level tests to run
	minimal bool          // the suite's smaller matrix
	etcd    bool          // run etcd itself
	proxy   bool          // clients reach each member through a grpc-proxy
	timeout time.Duration // of one top-level test
	verbose bool
	logs    string // where the output of failed tests is kept
}

func main() {
	var o options
	flag.StringVar(&o.suite, "suite", "common", "common: tests of clients; e2e: tests of the process and its tools; integration: selected tests of etcd's server")
	flag.StringVar(&o.dir, "dir", "", "directory for binaries and files (default: ../../bin/conformance)")
	flag.StringVar(&o.pattern, "run", ".", "top-level tests to run, a regular expression")
	flag.BoolVar(&o.minimal, "minimal", false, "the suite's smaller matrix: no TLS on one member, TLS on three")
	flag.BoolVar(&o.etcd, "etcd", false, "run etcd itself instead of Holdfast")
	flag.BoolVar(&o.proxy, "proxy", false, "put a grpc-proxy before each member (the suite's tag cluster_proxy)")
	flag.DurationVar(&o.timeout, "timeout", 5*time.Minute, "time for one top-level test")
	flag.BoolVar(&o.verbose, "v", false, "print each case")
	flag.StringVar(&o.logs, "logs", "", "directory for the output of failed tests (default: DIR/logs)")
	flag.Parse()
	if err := conform(o); err != nil {
		fmt.Fprintln(os.Stderr, "conformance:", err)
		os.Exit(1)
	}
}

func conform(o options) error {
	pattern, err := regexp.Compile(o.pattern)
	if err != nil {
		return fmt.Errorf("-run: %w", err)
	}
	text, ok := knownTexts[o.suite]
	if !ok {
		return fmt.Errorf("-suite must be common, e2e or integration (set to %q)", o.suite)
	}
	if o.proxy {
		text += "\n" + knownProxy
	}
	known, err := readKnown(text)
	if err != nil {
		return err
	}
	if o.dir == "" {
		o.dir = "../../bin/conformance"
	}
	if o.dir, err = filepath.Abs(o.dir); err != nil {
		return err
	}
	if o.logs == "" {
		o.logs = filepath.Join(o.dir, "logs")
	}
	s := &suite{options: o}
	if err := s.build(); err != nil {
		return err
	}
	tests, err := s.list(pattern)
	if err != nil {
		return err
	}
	if len(tests) == 0 {
		return errors.New("-run matches no test of the suite")
	}
	began := time.Now()
	var cases []outcome
	for i, test := range tests {
		fmt.Printf("\r\x1b[K%d/%d %s", i+1, len(tests), test)
		if d := explainedBy(outcome{name: test}, known); d != nil && !o.etcd && strings.HasPrefix(d.reason, hangs) {
			cases = append(cases, outcome{name: test, verdict: skipped, reason: d.reason})
			continue
		}
		cases = append(cases, s.runWithRetry(test)...)
	}
	fmt.Print("\r\x1b[K")
	r := judge(cases, known, !o.etcd)
	r.print(os.Stdout, o.verbose, time.Since(began))
	return r.err()
}

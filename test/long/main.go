// Command long runs the checks that take too long for every commit, the oldest pass first.
//
//	make test-long FOR=1h               start checks for an hour; the last check runs to its end
//	make test-long CHECKS=sim,torture   only these checks
//	make test-long AGAIN=1              also the checks that have passed with the current files
//	make test-long FOR=0                print the table, and run no check
//
// The table in README.md is the only state. The table is saved after each check, so an interrupted run resumes with the
// interrupted check. The exit code is 1 if a check fails, if a check that CHECKS names can't run, or after an interruption.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/holdfast-db/holdfast/internal/testbed/checkout"
)

func main() {
	s := session{all: checks, out: os.Stdout}
	budget := flag.String("for", "1h", "start no check after this time")
	flag.StringVar(&s.only, "only", "", "names of checks, separated by commas (default: all)")
	flag.BoolVar(&s.again, "again", false, "also run the checks that have passed with the current files")
	flag.Parse()
	if err := run(&s, *budget); err != nil {
		fmt.Fprintln(os.Stderr, "test-long:", err)
		os.Exit(1)
	}
}

func run(s *session, budget string) (err error) {
	s.budget, err = time.ParseDuration(budget)
	if err != nil || s.budget < 0 {
		return fmt.Errorf("FOR=%s is no duration; write it as in FOR=30m or FOR=24h", budget)
	}
	if flag.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q; select checks with -only", flag.Arg(0))
	}
	dir, err := checkout.Root()
	if err != nil {
		return err
	}
	if err := os.Chdir(dir); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	return s.run(ctx)
}

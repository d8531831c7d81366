// Command compare measures Holdfast against etcd on this machine. bench/README.md lists the rows and workloads.
//
//	go run ./bench/compare -results              measure the published rows, resuming an earlier run, and update the docs
//	go run ./bench/compare -results -rows 1,14   measure these published rows again
//	go run ./bench/compare -render               update the docs from bench/results.json without measuring
//	go run ./bench/compare -rows quick           print rows with their goals; also "all", or numbers
//	go run ./bench/compare -cases put -rounds 1  print workloads of etcd's benchmark tool (the default: all seven)
//
// With HOLDFAST_BIN=bin/etcd, etcd is compared with itself, which shows how far noise alone moves the ratios.
package main

import (
	"context"
	"errors"
	"flag"
	"os"
	"strings"

	"github.com/holdfast-db/holdfast/bench/internal/compare"
)

var (
	results = flag.Bool("results", false, "measure the published rows into "+compare.ResultsFile+" and update the documentation")
	render  = flag.Bool("render", false, "update the documentation from "+compare.ResultsFile+" without measuring")
	rows    = flag.String("rows", "", "quick, all, or row numbers separated by commas; with -results, numbers only")
	rounds  = flag.Int("rounds", 0, "rounds per row; the median is reported (0: each row's default, usually 3)")
	file    = flag.String("json", "bin/compare.json", "file for the values of every round; not used with -results")
	against = flag.String("against", "", "compare with this commit of Holdfast instead of etcd")
	divide  = flag.Int("divide", 1, "divide sizes and durations by this, for a smoke test")
	flags   = flag.String("holdfast-flags", "", "additional flags for Holdfast's members, separated by spaces")

	members = flag.Int("members", 3, "workloads of etcd's tool: members per cluster")
	cases   = flag.String("cases", "", "workloads of etcd's tool: run only those whose name matches this regular expression")
	scale   = flag.Float64("scale", 1, "workloads of etcd's tool: multiply the number of requests by this")
)

func main() { compare.Main("compare", run) }

func run(ctx context.Context) error {
	flag.Parse()
	if *render {
		return compare.Publish()
	}
	p, err := plan()
	if err == nil && *against != "" {
		err = p.Against(*against)
	}
	if err != nil {
		return err
	}
	p.Rounds, p.Divide, p.HoldfastFlags = *rounds, *divide, strings.Fields(*flags)
	if *results {
		return errors.Join(p.Run(ctx, os.Stdout), compare.Publish()) // publishes the rows that succeeded
	}
	p.File = *file
	return p.Run(ctx, os.Stdout)
}

func plan() (*compare.Plan, error) {
	switch {
	case !*results && *rows == "":
		return compare.Workloads(*cases, *members, *scale)
	case *members != 3 || *cases != "" || *scale != 1:
		return nil, errors.New("-members, -cases and -scale cannot be combined with -rows or -results")
	case *results:
		return compare.Published(*rows)
	}
	return compare.Rows(*rows)
}

// Command plan runs the steps of make test-quick, make test, make check and make test-full. Its sibling, command long,
// runs the checks that take too long for every commit.
//
//	make test-list                    list the steps
//	make test-list STEPS=units        print the command of a step
//	make test-full STEPS=e2e,suites   run only these steps
//
// Three tables make up the plan: steps.go has each target's commands, groups.go assigns each package to a group, and
// selections.go divides the tests of the largest packages among the steps.
//
// A failed step normally ends its lane, and the exit code is 1. make test-full and .ci/run instead run this program
// inside .ci/step, which sets STEP_RESULTS. Each step then records its result in that file, and the lane continues. The
// outer .ci/step prints the summary, and fails if any step has failed.
//
// Every test run first compiles this program, so the program imports none of the code under test.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "test-plan:", err)
		os.Exit(1)
	}
}

func run() error {
	v := values{"GO": "go"}
	flag.Func("define", "a variable of the Makefile, as `NAME=TEXT`", v.define)
	only := flag.String("only", "", "names of steps, separated by commas (default: all)")
	list := flag.Bool("list", false, "print the steps, or with -only their commands, and run nothing")
	packages := flag.Bool("packages", false, "print the tested packages of the main module, and run nothing")
	flag.Parse()
	if flag.NArg() != 1 {
		return errors.New("expected the name of one make target; run this program through make, as in make test")
	}
	p, err := choose(flag.Arg(0), *only)
	if err != nil {
		return err
	}
	if err := v.readCheckout(); err != nil {
		return err
	}
	switch {
	case *packages:
		printPackages(p, v)
		return nil
	case *list && *only == "":
		printSteps(p)
		return nil
	case *list:
		return printScripts(p, v)
	}
	return p.execute(untilSignal(), v)
}

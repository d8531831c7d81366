package main

import (
	"fmt"
	"regexp"
	"strings"
)

// values has the text for each name that a command can put in braces.
type values map[string]string

var placeholder = regexp.MustCompile(`\{[\w-]+\}`)

// define adds a variable of the Makefile, given as NAME=TEXT.
func (v values) define(assignment string) error {
	name, text, ok := strings.Cut(assignment, "=")
	if !ok {
		return fmt.Errorf("%q is no assignment; write NAME=TEXT", assignment)
	}
	v[name] = text
	return nil
}

// readCheckout adds the values that depend on the checkout's files.
func (v values) readCheckout() error {
	packages, err := testedPackages(v["GO"])
	if err != nil {
		return err
	}
	for name, members := range divide(packages) {
		v[name] = strings.Join(members, " ")
	}
	v["not-rpc"], err = notRPCPattern()
	return err
}

// script returns the Bash script of a step. An empty group is an error, because go test succeeds without packages.
func (v values) script(s step) (script string, err error) {
	script = placeholder.ReplaceAllStringFunc(s.command, func(name string) string {
		text := v[strings.Trim(name, "{}")]
		if text == "" {
			err = fmt.Errorf("step %s: %s is empty; define that name in the Makefile or in test/plan/groups.go", s.name, name)
		}
		return text
	})
	if s.onlyIf != "" {
		script = fmt.Sprintf(`if %s; then %s; else echo "test-%s: skipped, because %s"; fi`, s.onlyIf, script, s.name, s.skipped)
	}
	return script, err
}

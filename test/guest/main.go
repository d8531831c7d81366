//go:build linux

// Package guest tests Holdfast on a real Linux kernel, in an emulated machine: power cuts, I/O errors, full volumes and
// the Debian package under systemd. README.md describes the parts.
//
//	go run ./test/trials guest                   all parts
//	go run ./test/trials guest -run '^load/xfs'  one part, and its control
//
// The exit code is 1 if a part fails, and 2 for a wrong flag or if the guest can't be prepared.
//
// debian.go prepares the guest's kernel and system, programs.go builds the programs under test, and machine.go boots the
// guest. The command in inside runs in the guest; see package agent.
package guest

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-db/holdfast/internal/testbed/checkout"
	"github.com/holdfast-db/holdfast/test/guest/agent"
)

type options struct {
	parts []agent.Part
	seed  uint64
	given map[string]*string // the files that flags provide, by their names in the guest
}

// Main runs "trials guest".
func Main() {
	passed := false
	o, err := parseFlags()
	if err == nil {
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
		passed, err = run(ctx, o)
		stop()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "guest:", err)
		os.Exit(2)
	}
	if !passed {
		os.Exit(1)
	}
}

func parseFlags() (o options, err error) {
	pattern := flag.String("run", "", "run only the parts whose names match this regular expression, and the parts that they need")
	flag.Uint64Var(&o.seed, "seed", 1, "seed for the choice of power cuts")
	o.given = map[string]*string{
		agent.Holdfast: flag.String("holdfast", "", "Holdfast binary to test (default: build this checkout)"),
		agent.Package:  flag.String("deb", "", "Debian package to test (default: build the last commit)"),
	}
	flag.Parse()
	if flag.NArg() > 0 {
		return o, fmt.Errorf("unexpected argument %q; select parts with -run", flag.Arg(0))
	}
	match, err := regexp.Compile(*pattern)
	if err != nil {
		return o, fmt.Errorf("-run: %w", err)
	}
	o.parts = agent.Select(match)
	if len(o.parts) == 0 {
		return o, fmt.Errorf("no part matches %q; use a name such as outputs/ext4 or package", *pattern)
	}
	return o, nil
}

// checkHost returns an error that names the programs that this machine lacks.
func checkHost() error {
	if _, err := os.Stat("/etc/debian_version"); err != nil || runtime.GOARCH != "amd64" {
		return errors.New("the guest is made from this machine's own distribution; run the check on Debian for amd64")
	}
	os.Setenv("PATH", os.Getenv("PATH")+":/usr/sbin:/sbin") // for mke2fs
	var missing []string
	for program, pkg := range map[string]string{"qemu-system-x86_64": "qemu-system-x86", "mke2fs": "e2fsprogs", "fakeroot": "fakeroot", "objcopy": "binutils"} {
		if _, err := exec.LookPath(program); err != nil {
			missing = append(missing, pkg)
		}
	}
	if len(missing) > 0 {
		slices.Sort(missing)
		return fmt.Errorf("programs are missing; run: apt-get install --no-install-recommends %s", strings.Join(missing, " "))
	}
	return nil
}

func run(ctx context.Context, o options) (passed bool, err error) {
	if err := checkHost(); err != nil {
		return false, err
	}
	root, err := checkout.Root()
	if err != nil {
		return false, err
	}
	dir, err := os.MkdirTemp("", "holdfast-guest-")
	if err != nil {
		return false, err
	}
	defer os.RemoveAll(dir)
	m, err := newMachine(ctx, root, dir, o)
	if err != nil {
		return false, err
	}
	results := newResults(o.parts)
	for boot := 0; boot <= o.parts[len(o.parts)-1].Boot && ctx.Err() == nil; boot++ {
		parts := slices.DeleteFunc(slices.Clone(o.parts), func(p agent.Part) bool { return p.Boot != boot })
		if len(parts) == 0 {
			continue
		}
		console := filepath.Join(root, "bin", "guest", fmt.Sprint("console-", boot, ".log"))
		if err := m.boot(ctx, parts, o.seed, console, results.add); err != nil {
			results.errs = append(results.errs, fmt.Sprintf("boot %d: %v; see %s", boot, err, console))
		}
	}
	passed = results.write(os.Stdout)
	fmt.Printf("Linux %s, seed %d. The guest ran for %v, and took %v of CPU time.\n",
		m.kernelVersion, o.seed, time.Since(results.began).Round(time.Second), m.cpu.Round(time.Second))
	return passed, nil
}

// execute runs a command on the host, and returns its standard output.
func execute(ctx context.Context, dir, program string, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir = dir
	cmd.Stderr = &stderr
	cmd.WaitDelay = 10 * time.Second
	output, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", cmd, err, stderr.String())
	}
	return string(output), nil
}

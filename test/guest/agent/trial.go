//go:build linux

package agent

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"strings"
	"syscall"
	"time"
)

// waitLimit bounds every wait, command and request. It is in the guest's time, which advances by instructions while the
// guest is busy, so a busy host doesn't shorten the limit.
const waitLimit = time.Minute

// trial is a running part. Only the part's own goroutine may call its methods.
type trial struct {
	result   Report
	server   string // Holdfast or Etcd
	random   *rand.Rand
	send     func(Report)
	cleanups []func()
}

// abort is the panic with which a part ends early.
type abort struct{ error }

func perform(p Part, seed uint64, send func(Report)) {
	t := &trial{result: Report{Part: p.Name}, server: p.Needs[0], random: rand.New(rand.NewPCG(seed, 0)), send: send}
	if err := t.attempt(func() { p.run(t) }); err != nil {
		t.result.Error = err.Error()
	}
	send(t.result)
}

// attempt calls steps, and then the cleanups that steps has added. It returns the first error that ended any of them.
func (t *trial) attempt(steps func()) error {
	outer := len(t.cleanups)
	err := catch(steps)
	for len(t.cleanups) > outer {
		last := t.cleanups[len(t.cleanups)-1]
		t.cleanups = t.cleanups[:len(t.cleanups)-1]
		failure := catch(last)
		if err == nil {
			err = failure
		}
	}
	return err
}

func catch(steps func()) (err error) {
	defer func() {
		switch r := recover().(type) {
		case nil:
		case abort:
			err = r.error
		default:
			panic(r)
		}
	}()
	steps()
	return nil
}

// cleanup adds a function to call at the end of the innermost attempt, before the functions that were added earlier.
func (t *trial) cleanup(f func()) { t.cleanups = append(t.cleanups, f) }

// judge calls steps that test the server, and records their error as a finding. The part continues.
func (t *trial) judge(subject string, steps func()) {
	if err := t.attempt(steps); err != nil {
		t.result.Findings = append(t.result.Findings, subject+": "+err.Error())
	}
}

func (t *trial) must(err error) {
	if err != nil {
		panic(abort{err})
	}
}

func (t *trial) require(holds bool, format string, args ...any) {
	if !holds {
		t.must(fmt.Errorf(format, args...))
	}
}

func (t *trial) progress(format string, args ...any) {
	t.send(Report{Part: t.result.Part, Progress: fmt.Sprintf(format, args...)})
}

// await calls try until it returns nil.
func (t *trial) await(subject string, try func() error) {
	for began := time.Now(); ; {
		waited := time.Since(began)
		err := try()
		if err == nil {
			return
		}
		t.require(waited < waitLimit, "waited %v for %s: %v", waitLimit, subject, err)
		time.Sleep(max(50*time.Millisecond, waited/3)) // polling is expensive under emulation
	}
}

// The users of commands and members.
const root, memberUser = 0, 900

// command prepares a command whose words have no spaces.
func command(ctx context.Context, user uint32, line string) *exec.Cmd {
	words := strings.Fields(line)
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: user, Gid: user}}
	cmd.WaitDelay = time.Second
	return cmd
}

// execute runs a command, and returns its trimmed output, also after an error.
func execute(user uint32, line string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), waitLimit)
	defer cancel()
	output, err := command(ctx, user, line).CombinedOutput()
	text := strings.TrimSpace(string(output))
	if err != nil {
		err = fmt.Errorf("%s: %w: %s", line, err, tail(text))
	}
	return text, err
}

// run runs a command as root, and requires its success.
func (t *trial) run(line string) string {
	output, err := execute(root, line)
	t.must(err)
	return output
}

// tail returns the end of a text, for a message.
func tail(text string) string { return text[max(len(text)-900, 0):] }

package scripts

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-db/holdfast/test/runner"
)

const (
	hangLimit    = 45 * time.Second
	pollInterval = 50 * time.Millisecond
	// survivalTime is how long a process must outlive its script to count as a survivor.
	survivalTime = 2 * time.Second
)

// outcome has a trial's observations by the name of the case.
type outcome map[string]observation

func (o outcome) String() string { return fmt.Sprint(len(o), " cases") }

func (o outcome) Details() (lines []string) {
	for _, name := range slices.Sorted(maps.Keys(o)) {
		lines = append(lines, name)
		lines = append(lines, labeled("   ", o[name].lines)...)
		lines = append(lines, fmt.Sprintf("    (standard error %.400q, failure %v)", o[name].stderr, o[name].err))
	}
	return lines
}

// perform runs cases of one state on a new cluster. After a failed step, the remaining cases fail too.
func perform(t *runner.Trial, cases []testCase) outcome {
	c := &cluster{Trial: t}
	defer c.close()
	results := outcome{}
	err := t.Try(func() {
		c.start(cases[0].state)
		for _, test := range cases {
			e := &execution{cluster: c, test: test, dir: filepath.Join(t.Dir, "case")}
			results[test.name()] = e.observe()
		}
	})
	for _, test := range cases[len(results):] {
		results[test.name()] = observation{err: err}
	}
	return results
}

// execution is one run of a case with one binary.
type execution struct {
	cluster  *cluster
	test     testCase
	dir      string
	session  *session
	answered int // the length of standard error at the last answer
}

func (e *execution) observe() observation {
	stores := map[string]*store{"store": e.cluster.store}
	if strings.Contains(e.test.name(), "elsewhere") {
		e.cluster.startOther()
		stores["other-store"] = e.cluster.other
	}
	e.writeFiles()
	err := e.prepare()
	exit, survivors := e.run()
	lines := slices.Concat([]string{"exit " + exit}, outputLines(e.test.command, e.output()), labeled("survivor", survivors))
	for _, label := range slices.Sorted(maps.Keys(stores)) {
		changes := stores[label].changes()
		for _, change := range changes {
			lines = append(lines, label+" "+mask(change))
		}
		if !e.test.has(alone) {
			stores[label].undo(changes)
		}
	}
	return observation{lines: lines, stderr: e.session.stderr.String(), err: err}
}

// programs are the names under which the cases call the library.
var programs = regexp.MustCompile(`\./([a-z_.]+)(?: |$)|'(report) `)

func (e *execution) writeFiles() {
	t := e.cluster.Trial
	t.Must("clear the directory", os.RemoveAll(e.dir))
	t.Must("create the directory", os.MkdirAll(filepath.Join(e.dir, "tmp"), 0o700))
	line := strings.Replace(e.test.script, "holdfast ", "holdfast $FLAGS ", 1)
	if strings.HasPrefix(line, "holdfast ") {
		line = "exec " + line
	}
	t.Must("write the command", writeProgram(filepath.Join(e.dir, "command"), "#!/bin/sh\necho $$ >command.pid\n"+line+"\n"))
	names := map[string]bool{"command_once": true, "editor": true}
	for _, m := range programs.FindAllStringSubmatch(line, -1) {
		names[m[1]+m[2]] = true
	}
	for name := range names {
		t.Must("link a program", os.Symlink(filepath.Join(t.Dir, "library"), filepath.Join(e.dir, name)))
	}
}

func writeProgram(path, text string) error {
	syscall.ForkLock.RLock() // a child that inherits the open file would make the program's start fail with ETXTBSY
	defer syscall.ForkLock.RUnlock()
	return os.WriteFile(path, []byte(text), 0o700)
}

func (e *execution) start(script string, terminal bool) {
	var err error
	e.session, err = startSession("ulimit -c 0; set -o pipefail; "+script, e.dir, e.cluster.environment(e.dir), terminal)
	e.cluster.Must("start bash", err)
}

func (e *execution) prepare() error {
	if e.test.has(watches) {
		e.cluster.store.changeWatchedKeys() // the store's contents must not depend on when the command exits
	}
	if len(e.test.prepare) == 0 {
		return nil
	}
	script := strings.Join(e.test.prepare, "; ")
	if strings.Contains(script, "need ") {
		e.cluster.startOther()
	}
	e.start(`set -e; . "$TRIAL/library"; `+script, false)
	defer e.session.close()
	if exit := e.await(func() {}); exit != "0" {
		return fmt.Errorf("%s: exit %s: %q", script, exit, e.session.stderr.String())
	}
	return nil
}

// run plays the user, who answers prompts, and stops a lasting command once the command is ready.
func (e *execution) run() (exit string, survivors []string) {
	e.start(e.test.context.script, e.test.context.terminal)
	defer e.session.close()
	stopped := false
	exit = e.await(func() {
		e.answerPrompts()
		switch {
		case stopped:
		case e.ready():
			e.stop()
			stopped = true
		case e.test.has(watches):
			e.cluster.store.changeWatchedKeys()
		}
	})
	for began := time.Now(); ; e.cluster.Pause(pollInterval) {
		names, busy := e.session.survivors()
		if waited := time.Since(began); len(names) == 0 || waited > survivalTime && !busy || waited > hangLimit {
			return exit, names
		}
	}
}

// await calls poll until the script exits, and returns the exit status.
func (e *execution) await(poll func()) string {
	for deadline := time.Now().Add(hangLimit); time.Now().Before(deadline); {
		select {
		case exit := <-e.session.exit:
			return exit
		case <-time.After(pollInterval):
			e.cluster.Must("wait", e.cluster.Context.Err())
			poll()
		}
	}
	return "never"
}

// ready reports whether a lasting command has printed its sign, and all processes wait.
func (e *execution) ready() bool {
	if !lasting(e.test.command) || !e.test.until.MatchString(e.session.stdout.String()+e.session.stderr.String()) {
		return false
	}
	names, busy := e.session.survivors()
	return len(names) > 0 && !busy
}

func (e *execution) stop() {
	if stop := e.test.context.stop; stop != nil {
		stop(e)
	} else {
		e.signalCommand(syscall.SIGTERM)
	}
}

func (e *execution) signalCommand(s syscall.Signal) {
	text, err := os.ReadFile(filepath.Join(e.dir, "command.pid"))
	e.cluster.Must("read the command's process ID", err)
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	e.cluster.Must("read the command's process ID", err)
	e.session.signal(pid, s)
}

var answers = map[*regexp.Regexp]string{
	regexp.MustCompile(`(?m)^(compares|\w+ requests .*):\r?$`): "", // the lists of txn
	regexp.MustCompile(`(?im)(password[^:\n]*|answer): \r?$`):  password,
	regexp.MustCompile(`\[y/N\]`):                              "y",
	regexp.MustCompile(`Type "delete"`):                        "delete",
}

func (e *execution) answerPrompts() {
	text := e.session.stderr.String()
	for prompt, answer := range answers {
		if e.test.context.terminal && prompt.MatchString(text[e.answered:]) {
			e.answered = len(text)
			e.session.press(answer + "\n")
		}
	}
}

var outputFile = regexp.MustCompile(` > ([\w.]+)`)

// output returns standard output, including the part that the example redirects to a file.
func (e *execution) output() string {
	text := e.session.stdout.String()
	if m := outputFile.FindStringSubmatch(e.test.script); m != nil {
		content, _ := os.ReadFile(filepath.Join(e.dir, m[1])) // a missing file shows as missing output
		text += string(content)
	}
	return strings.ReplaceAll(text, e.cluster.Dir, "TRIAL")
}

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// The commands that supervise a child at a terminal.
var supervisors = []string{"watch k", "lock l"}

func forEachSupervisor(t *testing.T, test func(t *testing.T, f watchFixture, supervisor string)) {
	t.Parallel()
	for _, supervisor := range supervisors {
		t.Run(supervisor, func(t *testing.T) { test(t, newWatchFixture(t), `"$H" `+supervisor+" -- ") })
	}
}

func (j *shellJob) press(t *testing.T, keys string) { must(j.keyboard.WriteString(keys))(t) }

// awaitChild returns the process ID in the file "child".
func (f watchFixture) awaitChild() (child int) {
	f.process("child")
	must(fmt.Sscan(string(must(os.ReadFile(filepath.Join(f.dir, "child")))(f.t)), &child))(f.t)
	return child
}

// awaitSentinel waits until the process in the file "child" shares its group with the shell that reveals Ctrl-C. A test
// can type sooner than any user.
func (f watchFixture) awaitSentinel() (child int) {
	child = f.awaitChild()
	group := must(syscall.Getpgid(child))(f.t)
	poll.Until(f.t, "the sentinel", func() bool {
		for _, id := range processIDs() {
			if its, _ := syscall.Getpgid(id); its == group {
				args, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", id))
				waits := strings.Contains(processStat(id), ") S ")
				if waits && strings.Contains(string(args), "holdfast_awaits") {
					return true
				}
			}
		}
		return false
	})
	return child
}

func processStat(id int) string {
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", id))
	return string(stat)
}

// TestPromptThatCatchesSignals imitates openssl, whose prompt fails after any signal.
func TestPromptThatCatchesSignals(t *testing.T) {
	const (
		catches = `trap "echo refused; exit 1" TTIN TTOU CONT; read a </dev/tty && echo "got $a"`
		prompt  = `sh -c '` + catches + `' openssl`
		unnamed = `sh -c 'stty echo </dev/tty; sh prompt'` // the manual's advice for all other cases
	)
	for name, script := range map[string]string{
		"watch after stty":   `: %s; "$H" watch k -- ` + unnamed + `; :`,
		"lock after stty":    `: %s; "$H" lock l -- ` + unnamed + ` | cat`,
		"timed after stty":   `: %s; "$H" lock l -- sh -c 'stty echo </dev/tty; exec timeout --foreground 1h sh prompt'; :`,
		"watch in a script":  `"$H" watch k -- %s; :`,
		"watch by itself":    `set -m; "$H" watch k -- %s; :`,
		"watch into a file":  `"$H" watch k -- sh -c 'exec >/dev/tty; "$@"' sh %s >log; :`,
		"watch in timeout":   `set -m; timeout 1h "$H" watch k -- %s; :`,
		"watch in lock":      `"$H" lock l -- "$H" watch k -- %s; :`,
		"lock in watch":      `"$H" watch k -- "$H" lock l -- %s; :`,
		"lock in a script":   `"$H" lock l -- %s; :`,
		"lock in a loop":     `echo item >list; while read item; do "$H" lock l -- %s; done <list`,
		"lock, substituted":  `echo "$("$H" lock l -- %s)"`,
		"timed prompt":       `"$H" lock l -- timeout --foreground 1h %s; :`,
		"elect in a script":  `"$H" elect l me -- %s; :`,
		"after a failed run": `echo text >broken; chmod +x broken; "$H" lock l -- ./broken; "$H" lock l -- %s; :`,
	} {
		t.Run(name, func(t *testing.T) {
			f := newWatchFixture(t)
			f.write("prompt", catches)
			j := f.start(fmt.Sprintf(script, prompt), true)
			j.press(t, "phrase\n")
			j.prints(t, "got phrase")
			if strings.HasPrefix(name, "watch") {
				f.put("k", "second")
				j.press(t, "again\n")
				j.prints(t, "got again")
			}
		})
	}
}

// TestOtherReadersKeepTheTerminal: the reader starts to read during the run, whose name asks for the terminal at once.
func TestOtherReadersKeepTheTerminal(t *testing.T) {
	const (
		run    = `sh -c 'echo $$ >child; echo started; until [ -e done ]; do sleep .05; done' openssl`
		reader = `until [ -s child ]; do sleep .05; done; read a </dev/tty; echo "got $a"; touch done`

		lineReader = `read line; ` + reader // starts no sleep, which would count as another process of the group
	)
	for name, script := range map[string]string{
		"pager":               `set -m; %s | { ` + reader + `; }`,
		"pager of a script":   `{ %s >/dev/null 2>&1; :; } | { ` + reader + `; }`,
		"script's background": `%s <&0 & ` + reader,
		"shell's background":  `set -m; %s & ` + reader,
		"below timeout":       `timeout 1h %s <&0 & ` + reader,
		"substituted process": `{ ` + lineReader + `; } < <(%s)`,
		"kept descriptor":     `exec 3< <(%s); read -u 3; read a; echo "got $a"; touch done`,
		"end of a pipeline":   `shopt -s lastpipe; %s | { ` + lineReader + `; }`,
		"parent that reads":   `cp "$BASH" parent; cat >script <<'END'` + "\n" + `(trap - INT; exec %s) </dev/tty & ` + reader + "\nEND\n./parent script; :",
	} {
		t.Run(name, func(t *testing.T) {
			forEachSupervisor(t, func(t *testing.T, f watchFixture, supervisor string) {
				j := f.start(fmt.Sprintf(script, supervisor+run), true)
				j.press(t, "key\n")
				j.prints(t, "got key")
			})
		})
	}
}

// A command that doesn't prompt must leave the terminal, and with it Ctrl-C, to its script.
func TestScriptKeepsTheTerminalOfLock(t *testing.T) {
	const reader = `read a; echo "got $a"`
	for name, script := range map[string]string{
		"command interrupts its group": `"$H" lock l -- timeout -s INT 1 sleep 600; ` + reader,
		"function in the background":   `: >empty; mkfifo started; f() { "$H" lock l -- sh -c 'echo >started; exec sleep 600' <empty; }; f & read <started; ` + reader,
		"lock is killed":               `"$H" lock l -- sh -c 'kill -KILL $PPID'; ` + reader,
	} {
		t.Run(name, func(t *testing.T) {
			j := newWatchFixture(t).start(script, true)
			j.press(t, "key\n")
			j.prints(t, "got key")
		})
	}
}

func TestCtrlZSuspendsTheCallerOfARun(t *testing.T) {
	forEachSupervisor(t, func(t *testing.T, f watchFixture, supervisor string) {
		f.write("script", supervisor+`sh -c 'echo $$ >child; until [ -e gate ]; do sleep .05; done; echo continued; read a </dev/tty; echo "got $a"'; :`)
		j := f.start(`set -m; bash script; echo "suspended $?"; read a; echo "shell has $a"; fg >/dev/null`, true)
		f.awaitChild()
		j.press(t, "\x1a")
		j.prints(t, "suspended 148")
		f.write("gate", "")
		j.prints(t, "continued")
		j.press(t, "one\n")
		j.prints(t, "shell has one")
		j.press(t, "two\n")
		j.prints(t, "got two")
	})
}

func TestQuitAndHangupReachTheCallerOfARun(t *testing.T) {
	undoNohup()
	for name, event := range map[string]func(*testing.T, *shellJob){
		"quit":   func(t *testing.T, j *shellJob) { j.press(t, "\x1c") },
		"hangup": func(t *testing.T, j *shellJob) { j.keyboard.Close() },
	} {
		t.Run(name, func(t *testing.T) {
			forEachSupervisor(t, func(t *testing.T, f watchFixture, supervisor string) {
				// The trap runs only after the supervisor has exited.
				f.write("script", `ulimit -c 0; trap 'touch signaled' QUIT HUP; `+supervisor+`sh -c 'echo $$ >child; exec sleep 600'; :`)
				j := f.start(`sh script; :`, true)
				f.awaitChild()
				event(t, j)
				poll.Within(t, poll.Limit, func() error {
					_, err := os.Stat(filepath.Join(f.dir, "signaled"))
					return err
				})
			})
		})
	}
}

func TestCtrlCStopsARunOfWatch(t *testing.T) {
	const waits = `echo $$ >child; while :; do sleep .05; done'`
	for name, command := range map[string]string{
		"one signal for a cleanup": `sh -c 'trap "sleep .3 && echo cleaned; exit" INT TERM; ` + waits,
		"only SIGTERM is trapped":  `sh -c 'trap "echo cleaned; exit" TERM; ` + waits,
		"terminal from the start":  `sh -c 'trap "sleep .3 && echo cleaned; exit" INT; ` + waits + ` openssl`,
		"stopped by the user":      `sh -c 'trap "echo cleaned; exit" TERM; ` + waits,
	} {
		t.Run(name, func(t *testing.T) {
			f := newWatchFixture(t)
			j := f.start(`"$H" watch k -- `+command+`; touch next-step`, true)
			child := f.awaitSentinel()
			if name == "stopped by the user" {
				must(0, syscall.Kill(child, syscall.SIGSTOP))(t)
				poll.Until(t, "the stop", func() bool { return strings.Contains(processStat(child), ") T ") })
			}
			j.press(t, "\x03")
			j.prints(t, "cleaned")
			j.exits(t, -1)
		})
	}
}

func TestWrongPasswordOnStandardInput(t *testing.T) {
	t.Parallel()
	needsHoldfastCommands(t)
	url := startCluster(t, 1, "--bcrypt-cost=4").Members[0].ClientURL
	c, ctx := connect(t, url), patient(t)
	must(c.Put(ctx, "k", "stored"))(t)
	must(c.UserAdd(ctx, "root", "secret"))(t)
	must(c.UserGrantRole(ctx, "root", "root"))(t)
	must(c.AuthEnable(ctx))(t)
	const get, loop = `"$H" get k --user root`, `printf 'one\ntwo\n' | while read item; do echo "item $item"; %s; done`
	start := func(script string) *shellJob {
		return startJob(t, t.TempDir(), script+"; exit", true, "HOLDFAST_ENDPOINTS="+url, "CI=")
	}
	for _, script := range []string{
		`echo old >password; timeout 1h ` + get + ` <password`,
		`echo old | timeout 1h ` + get,
		`echo old | timeout --foreground 1h ` + get,
		`set -m; echo old | timeout 1h flock . ` + get,
		`echo old | timeout 1h sh -c '` + get + `; exit'`,
		`: | timeout 1h ` + get,
	} {
		quits(1, wrongPassword)(t, nil, start(script))
	}
	quits(0, "stored")(t, nil, start(`echo secret | timeout 1h `+get))

	// Like sudo with use_pty, this shell starts the command in the background, and hands over the terminal at a prompt.
	const sudo = `cp "$BASH" sudo; echo item >list; exec <list; set -m; ./sudo -c 'set -m; ` + get + ` & wait; fg; :'`
	elevated := start(sudo)
	elevated.prints(t, "Password for root")
	elevated.press(t, "secret\n")
	quits(0, "stored")(t, nil, elevated)

	// In a pipeline, the command of lock starts in the background, and gets the terminal for a prompt.
	const locked = `set -o pipefail; echo item | "$H" lock l --user root:secret -- sh -c '%s; exit' | cat`
	quits(1, wrongPassword)(t, nil, start(fmt.Sprintf(locked, "timeout 1h "+get)))
	nested := start(fmt.Sprintf(locked, get))
	nested.prints(t, "Password for root")
	nested.press(t, "secret\n")
	nested.prints(t, "stored")

	quits(1, "item two")(t, nil, start(fmt.Sprintf(loop, "timeout 1h "+get)))
	for _, wrapper := range []string{"", "timeout --foreground 1h "} {
		j := start(fmt.Sprintf(loop, wrapper+get))
		for _, item := range []string{"item one", "item two"} {
			j.prints(t, item)
			j.prints(t, "Password for root")
			j.press(t, "secret\n")
			j.prints(t, "stored")
		}
	}
}

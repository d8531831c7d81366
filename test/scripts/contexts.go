package scripts

import "syscall"

// shellContext is a way in which a script or a user runs a command.
type shellContext struct {
	name     string
	script   string // runs ./command
	terminal bool
	state    string              // the only state in which the context makes sense, or ""
	applies  func(*command) bool // nil for all commands
	// stop ends a command that runs until it is stopped. If stop is nil, the command gets SIGTERM.
	stop func(*execution)
}

const (
	direct     = `exec ./command`
	underLock  = `exec holdfast lock outer --kill-after 1s -- ./command`
	underElect = `exec holdfast elect outer me --kill-after 1s -- ./command`
	// readLoop shows whether a command consumes the loop's input. It removes the files that are named by the second.
	readLoop   = `while read -r line; do echo "line $line"; ./command; echo "exit_$?"; rm -f {.,var/backups/*}/holdfast-*; done`
	twoLines   = `printf 'one\ntwo\n'`
	noPassword = `unset HOLDFAST_PASSWORD; `
)

var plain = &shellContext{name: "plain", script: direct}

var contexts = []*shellContext{
	plain,
	{name: "terminal", script: direct, terminal: true, stop: pressCtrlC},
	{name: "job-control", script: `set -m; ./command; exit`, terminal: true, applies: interactive, stop: pressCtrlC},
	{name: "terminal-lock", script: underLock, terminal: true, applies: interactive, stop: pressCtrlC},

	// The pipe is full, or closed, before the command's first write.
	{name: "slow-reader", script: `{ head -c 65536 /dev/zero; ./command; } | { sleep 0.3; head -c 65536 >/dev/null; cat; }`},
	{name: "closed-reader", script: `exec > >(:); wait $!; exec ./command`},

	{name: "read-loop", script: twoLines + ` | ` + readLoop, applies: brief},
	{name: "read-loop-prompt", script: noPassword + twoLines + ` | ` + readLoop, terminal: true, state: authOn, applies: briefClient},
	{name: "file-loop-prompt", script: noPassword + twoLines + ` >list; ` + readLoop + ` <list`,
		terminal: true, state: authOn, applies: briefClient},
	{name: "piped-password", script: noPassword + `echo secret | ./command`, state: authOn, applies: briefClient},
	{name: "piped-to-script", script: noPassword + `echo secret | { ./command; echo "exit_$?"; cat; }`,
		terminal: true, state: authOn, applies: briefClient},

	// A wrapper passes default flags, which its caller overrides.
	{name: "wrapper", script: `FLAGS="--timeout=50s --endpoints=$CLIENT2 --timeout=40s --endpoints=$CLIENT1" ` + direct, applies: client},
	{name: "wrapper-elsewhere", script: `FLAGS="--endpoints=$OTHER_CLUSTER --endpoints=$HOLDFAST_ENDPOINTS" ` + direct, applies: client},

	{name: "lock", script: underLock, stop: terminateOuter},
	{name: "elect", script: underElect, stop: terminateOuter},
	{name: "lost-lock", script: underLock, applies: lasting, stop: deleteOuterKey},
	{name: "lost-election", script: underElect, applies: lasting, stop: deleteOuterKey},
	{name: "watch", script: `exec holdfast watch outer -- ./command_once`, applies: brief},
	{name: "stopped-watch", script: `exec holdfast watch outer -- ./command`, applies: lasting, stop: terminateOuter},
	// SIGALRM ends the time of timeout.
	{name: "timeout", script: `exec timeout 1h ./command`, stop: func(e *execution) { e.session.signalLeader(syscall.SIGALRM) }},

	// The plain context has SIGTERM.
	stoppedBy("sigint", syscall.SIGINT),
	stoppedBy("sighup", syscall.SIGHUP),
	stoppedBy("sigquit", syscall.SIGQUIT),
	stoppedBy("sigkill", syscall.SIGKILL),
}

func stoppedBy(name string, s syscall.Signal) *shellContext {
	return &shellContext{name: name, script: direct, applies: lasting, stop: func(e *execution) { e.signalCommand(s) }}
}

func lasting(c *command) bool     { return c.until != nil }
func brief(c *command) bool       { return c.until == nil }
func client(c *command) bool      { return !c.has(offline | proxy) }
func briefClient(c *command) bool { return brief(c) && client(c) }
func interactive(c *command) bool { return lasting(c) || c.has(prompts) }

func pressCtrlC(e *execution)     { e.session.press("\x03") }
func terminateOuter(e *execution) { e.session.signalLeader(syscall.SIGTERM) }
func deleteOuterKey(e *execution) { e.cluster.store.deletePrefix("outer/") }

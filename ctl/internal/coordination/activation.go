package coordination

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/holdfast-db/holdfast/internal/cli"
)

// systemd names the process for which it has passed sockets or set a watchdog, and every other process must ignore both
// (sd_listen_fds, sd_watchdog_enabled). A command's ID is known only after the fork, where Go can run no code. So this
// program starts in the command's place, corrects the variables, and then becomes the command. A shell could do the
// same, but a container may have none, and a shell changes other variables.

// activatorName is the first argument of this program in that role. The command's path and arguments follow.
const activatorName = "holdfast-activator"

// activationVariables returns the variables that give an activation to a process.
func activationVariables(pid int) []string {
	return []string{"LISTEN_PID=" + strconv.Itoa(pid), "WATCHDOG_PID=" + strconv.Itoa(pid)}
}

// passActivation makes cmd the owner of the sockets and the watchdog that systemd has given to this process, if any.
// The descriptors need no help, because every child inherits them.
func passActivation(cmd *exec.Cmd) {
	own := activationVariables(os.Getpid())
	if runtime.GOOS == "linux" && slices.ContainsFunc(cmd.Environ(), func(v string) bool { return slices.Contains(own, v) }) {
		cmd.Args = append([]string{activatorName, cmd.Path}, cmd.Args...)
		cmd.Path = "/proc/self/exe" // this binary, even after an upgrade has replaced the file
	}
}

// An init function runs on the main thread, which alone has the signal for the parent's death.
func init() {
	if len(os.Args) > 2 && os.Args[0] == activatorName {
		path := os.Args[1]
		err := syscall.Exec(path, os.Args[2:], activatedEnvironment())
		err = cli.StartError(&os.PathError{Op: "exec", Path: path, Err: err})
		fmt.Fprintln(os.Stderr, "holdfast:", err)
		os.Exit(cli.ExitCode(err))
	}
}

// activatedEnvironment returns this process's environment, in which this process has the activation of its parent.
func activatedEnvironment() []string {
	parents, own := activationVariables(os.Getppid()), activationVariables(os.Getpid())
	environment := os.Environ()
	for i, variable := range environment {
		if n := slices.Index(parents, variable); n >= 0 {
			environment[i] = own[n]
		}
	}
	// This optional variable identifies the parent in another way.
	return slices.DeleteFunc(environment, func(v string) bool { return strings.HasPrefix(v, "LISTEN_PIDFDID=") })
}

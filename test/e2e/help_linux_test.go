package e2e

import "testing"

func TestReleaseIsNamedOnlyAtATerminal(t *testing.T) {
	t.Parallel()
	needsHoldfastCommands(t)
	for _, flags := range []string{"--version", "--name a --version"} {
		startJob(t, t.TempDir(), `"$H" `+flags, true).prints(t, "This is Holdfast v")
		startJob(t, t.TempDir(), `"$H" `+flags+` 2>err && test ! -s err && test "$("$H" `+flags+` 2>&1 | wc -l)" = 4`, true).exits(t, 0)
	}
}

func TestHelpIsWrappedOnlyAtATerminal(t *testing.T) {
	t.Parallel()
	needsHoldfastCommands(t)
	j := startJob(t, t.TempDir(), `stty cols 60 && "$H" put --help && "$H" put --help | grep -q -e "--if-revision .*exist)$"`, true)
	j.prints(t, "Set a key to VALUE, or to standard input if VALUE is missing\r\n")
	j.exits(t, 0)
}

package e2e

import "testing"

func TestTopQuitsAndRestoresTheTerminal(t *testing.T) {
	f := newWatchFixture(t)
	for _, key := range []string{"q", "\x03", "\x1c"} {
		j := f.start(`trap : INT QUIT; mode=$(stty -g); "$H" top --interval 1s && [ "$mode" = "$(stty -g)" ]`, true)
		j.prints(t, "LIBRARY")
		must(j.keyboard.WriteString(key))(t)
		j.exits(t, 0)
	}
}

func TestTopInTheBackgroundLeavesTheKeyboardAlone(t *testing.T) {
	f := newWatchFixture(t)
	j := f.start(`set -m; "$H" top --interval 1s & read line; echo "got $line"; kill $!; wait $!`, true)
	j.prints(t, "LIBRARY")
	must(j.keyboard.WriteString("q\n"))(t)
	j.prints(t, "got q")
	j.exits(t, 0)
}

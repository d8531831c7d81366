package app

import (
	"bytes"
	"strings"
	"testing"
)

// TestSettingsAreCompleted asks as the completions of a shell do.
func TestSettingsAreCompleted(t *testing.T) {
	for command, offers := range map[string]string{
		"serve --da":             "--data-dir\tDirectory for all data that must survive a restart\n",
		"config show --heart":    "--heartbeat-interval\t",
		"serve --config-file ho": ":0\n", // files
	} {
		var out bytes.Buffer
		root := newRoot()
		root.SetArgs(append([]string{"__complete"}, strings.Fields(command)...))
		root.SetOut(&out)
		if err := root.Execute(); err != nil || !strings.Contains(out.String(), offers) {
			t.Errorf("%s: %v\n%s", command, err, out.String())
		}
	}
}

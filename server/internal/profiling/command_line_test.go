package profiling

import (
	"slices"
	"strings"
	"testing"
)

func TestWithoutSecrets(t *testing.T) {
	for line, want := range map[string]string{
		"h --discovery-password=a=b --name n":        "h --discovery-password=(hidden) --name n",
		"h -discovery-password p --name=password":    "h -discovery-password (hidden) --name=password",
		"h --discovery-user u:p -discovery-user=u:p": "h --discovery-user (hidden) -discovery-user=(hidden)",
		"h --discovery-password --my-secret=p":       "h --discovery-password (hidden)",
		"h --DB-Password p secret x":                 "h --DB-Password (hidden) secret x",
		"h --discovery-password":                     "h --discovery-password",
	} {
		if got := strings.Join(WithoutSecrets(strings.Fields(line)), " "); got != want {
			t.Errorf("%s: %s, want %s", line, got, want)
		}
	}
}

func FuzzWithoutSecrets(f *testing.F) {
	f.Add("--secret", "--password=x")
	f.Fuzz(func(t *testing.T, before, password string) {
		args := []string{before, "--discovery-password", password}
		given := slices.Clone(args)
		if got := WithoutSecrets(args); got[2] != "(hidden)" || !slices.Equal(args, given) {
			t.Errorf("%q: %q, and the arguments are now %q", given, got, args)
		}
	})
}

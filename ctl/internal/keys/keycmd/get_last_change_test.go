package keycmd

import (
	"regexp"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli"
)

func TestLastChange(t *testing.T) {
	c, ctx := start(t, "a", "b\tc"), t.Context()
	must(c.UserAdd(ctx, "root", "password"))
	must(c.UserGrantRole(ctx, "root", "root"))
	must(c.AuthEnable(ctx))
	const root = " --user root:password"
	holdfast.Expect(t, "put a new"+root, 0)
	for args, want := range map[string]string{
		"a":                        `^TIME +USER +REVISION +KEY +VALUE\n\S+Z +root +3 +a +new\n$`,
		"a --revision 2":           `\n\S+Z +- +2 +a +v\n$`,
		"a --from-key --keys-only": `KEY\n\S+Z +root +3 +a\n\S+Z +- +2 +"b\\tc"\n$`,
		"a -o json":                `"value":"new".*"last_change":\{"time":"\S+Z","user":"root"\}`,
	} {
		if got := holdfast.Expect(t, "get --last-change "+args+root, 0); !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("%s: got\n%s\nwant %s", args, got, want)
		}
	}
	holdfast.Expect(t, "get missing --last-change"+root, cli.ExitNo, "no such key")
}

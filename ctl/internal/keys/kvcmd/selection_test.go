package kvcmd

import (
	"maps"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli"
)

func TestRollbackAndDiffOfASelection(t *testing.T) {
	f := start(t)
	// At revision 1 no key exists, so the rollback deletes exactly the selected keys.
	all := map[string]string{}
	for key := range strings.FieldsSeq("-x /r/*/shop/a /r/ns/shop /r/ns/shop-eu /r/pods/shop/a /r/pods/web/a /r/svc/specs/shop/a") {
		all[key] = "v"
		f.check(f.Put(t.Context(), key, "v"))
	}
	for args, selected := range map[string]string{
		"/r/*/shop/a":                                 "/r/*/shop/a",
		"/r/*/ --prefix":                              "/r/*/shop/a",
		"-- /r/ns/shop -x /r/ns/shop":                 "-x /r/ns/shop",
		"/r/svc/ /r/pods/web/ /r/pods/ --prefix":      "/r/pods/shop/a /r/pods/web/a /r/svc/specs/shop/a",
		"--pattern /r/*/shop/":                        "/r/*/shop/a /r/pods/shop/a",
		"--pattern /r/**/shop/* --pattern /r/ns/shop": "/r/*/shop/a /r/ns/shop /r/pods/shop/a /r/svc/specs/shop/a",
		"/r/svc/ --prefix --pattern /r/*/shop":        "/r/ns/shop /r/svc/specs/shop/a",
	} {
		want, diff := maps.Clone(all), ""
		for key := range strings.FieldsSeq(selected) {
			delete(want, key)
			diff += "add " + key + "\n  + v\n"
		}
		if strings.Contains(args, "--p") {
			if out, err := typed(t, "", strings.Fields("diff --from 1 "+strings.Replace(args, "--prefix", "", 1))...); err != nil || !strings.HasPrefix(out, diff+"From") {
				t.Errorf("diff %s: %v\n%s", args, err, out)
			}
		}
		out := holdfast.Expect(t, "kv rollback --to 1 --max-deletes 4 "+args, 0, "in 1 transaction")
		f.want("", want)
		f.undo(out)
		f.want("", all)
	}
	holdfast.Expect(t, "kv rollback --to 1", cli.ExitUsage, "--pattern")
	holdfast.Expect(t, "kv rollback --to 1 --pattern=", cli.ExitUsage, "the pattern is empty")
	holdfast.Expect(t, "kv rollback --to 1 /r/ns/shop --pattern **", cli.ExitUsage, "--all")
	holdfast.Expect(t, "kv rollback --to 1 /r/*/web/ --prefix", cli.ExitNo, "pass --pattern '/r/*/web/'")
	holdfast.Expect(t, "kv rollback --to 8 /typo/ --prefix", cli.ExitNo, "check the prefix", "a revision before the deletion")
	holdfast.Expect(t, "kv rollback --to 8 /r/ /typo/ --prefix -o json", 0, `"warnings":["no key has the prefix /typo/`)
	holdfast.Expect(t, "kv rollback --to 1 --pattern /** --dry-run -o json", 0, "the pattern /** can cover the whole store")
	holdfast.Expect(t, "kv rollback --to 7 /r/pods/ /r/svc/ --prefix --dry-run -o json", 0, "none of the current keys with the prefix /r/svc/")
}

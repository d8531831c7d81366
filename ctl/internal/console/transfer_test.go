package console

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/fileformat"
)

func uploadOf(prefix, name, content string) fields {
	return fields{"key": prefix, "name": name, "content": []byte(content)}
}

// previewImport also stores the preview's revision in q, as the page does.
func previewImport(t *testing.T, s *server, q fields) importPreview {
	t.Helper()
	p := ask[importPreview](t, s, "plan-import", q)
	q["seen"] = p.Revision
	return p
}

func TestExportAndImportKeepEveryByte(t *testing.T) {
	endpoint, client := startMember(t)
	s := startConsole(t, false, endpoint)
	values := map[string]string{"text": "a\r\n<b>010", "\xff\\": "\x00\xfe", "dir/empty": ""}
	for name, value := range values {
		put(t, client, "prod/"+name, value)
	}
	grantWith(t, client, "prod/lock")
	old := put(t, client, "production", "other")
	put(t, client, "prod/text", "later")
	for _, format := range []string{"json", "yaml"} {
		file := ask[exportedFile](t, s, "export", fields{"key": "prod/", "format": format, "revision": old})
		if file.Count != 3 || file.Revision != old || !strings.HasPrefix(fmt.Sprint(file.Notes), "[Left out: 1 key with a lease") {
			t.Errorf("%+v", file)
		}
		q := uploadOf(format+"/", "prod."+format, string(file.Content))
		if p := previewImport(t, s, q); p.Count != 3 || stored(t, client, format+"/text") != "(absent)" {
			t.Errorf("the preview is %+v, or has written", p)
		}
		ask[applied](t, s, "import", q)
		for name, value := range values {
			if got := stored(t, client, format+"/"+name); got != value {
				t.Errorf("%s: %q is %q, want %q", format, name, got, value)
			}
		}
	}
	wantFailure(t, s, "export", fields{"key": "prod/", "format": "toml"}, kindInvalid, "can't hold")
}

func TestImportKeepsChangesAfterThePreview(t *testing.T) {
	endpoint, client := startMember(t)
	s := startConsole(t, false, endpoint)
	for _, other := range []string{"changed", "created", "deleted", "unchanged", "unlisted"} {
		prefix := other + "/"
		put(t, client, prefix+"changed", "1", prefix+"deleted", "1", prefix+"unchanged", "1")
		q := uploadOf(prefix, "a.yaml", "changed: 2\ncreated: 2\nunchanged: 1\nlast: 2")
		q["prune"] = true
		previewImport(t, s, q)
		put(t, client, prefix+other, "theirs")
		wantFailure(t, s, "import", q, kindConflict, "Nothing was imported")
		if stored(t, client, prefix+other) != "theirs" || stored(t, client, prefix+"last") != "(absent)" {
			t.Errorf("the import has written, although another client wrote %s", other)
		}
	}
	q := uploadOf("x/", "a.env", "A=1")
	wantFailure(t, s, "import", q, kindInvalid, "no preview")
	previewImport(t, s, q)
	put(t, client, "x/A", "theirs")
	wantFailure(t, s, "import", q, kindConflict, "Nothing was imported")
	ok(t)(client.Compact(t.Context(), put(t, client, "y", "")))
	wantFailure(t, s, "import", q, kindConflict, "no longer stored")
}

func TestImportInStepsNeedsConsent(t *testing.T) {
	endpoint, client := startMember(t)
	s := startConsole(t, false, endpoint)
	var text strings.Builder
	for i := range 200 {
		fmt.Fprintf(&text, "k%03d=v\n", i)
	}
	q := uploadOf("app/", "a.properties", text.String())
	previewImport(t, s, q)
	wantFailure(t, s, "import", q, kindSteps, "partial import")
	if got := stored(t, client, "app/k000"); got != "(absent)" {
		t.Errorf("the first key is %q", got)
	}
	q["steps"] = true
	if done := ask[applied](t, s, "import", q); done.Count != 200 || stored(t, client, "app/k199") != "v" {
		t.Errorf("%+v", done)
	}
	if again := ask[applied](t, s, "import", q); again.Count != 0 { // as after a lost response
		t.Errorf("%+v", again)
	}
}

func TestImportGuards(t *testing.T) {
	endpoint, client := startMember(t)
	s := startConsole(t, false, endpoint)
	put(t, client, "app/a", "1", "app/b", "1", "app/c", "1", "shared/a", "1")
	pruning := uploadOf("app/", "a.yaml", "a: 1")
	pruning["prune"] = true
	if p := previewImport(t, s, pruning); len(p.Hazards) != 1 || !strings.Contains(p.Hazards[0], "only 1 of the 3") {
		t.Errorf("%+v", p)
	}
	pruning["key"] = ""
	wantFailure(t, s, "plan-import", pruning, kindInvalid, "every other key")
	wantFailure(t, s, "plan-import", uploadOf("app/", "a.yaml", "a: 1\na: 2"), kindInvalid, "line 2")
	wantFailure(t, s, "plan-import", uploadOf("app/", "a.yaml", strings.Repeat("x", fileformat.BytesMax+1)), kindInvalid, "32 MiB")
	doubled := uploadOf("app/", "a.yaml", "app: {a: 1}")
	wantFailure(t, s, "plan-import", doubled, kindInvalid, "already begins")
	doubled["strip"] = "app/"
	if p := previewImport(t, s, doubled); p.Count != 0 || p.Unchanged != 1 {
		t.Errorf("%+v", p)
	}

	restrictAlice(t, client)
	alice := startConsole(t, false, endpoint, "--user", "alice:secret")
	wantFailure(t, alice, "plan-import", uploadOf("shared/", "a.yaml", "a: 2"), kindDenied, "may not change shared/a")
	wantFailure(t, alice, "export", fields{"format": "json"}, kindDenied, "may not read")
}

// TestHealthSharesSurveys: more pages don't mean more requests to the members.
func TestHealthSharesSurveys(t *testing.T) {
	endpoint, _ := startMember(t)
	s := startConsole(t, true, endpoint)
	ask[any](t, s, "health", nil)
	first := s.cluster.surveyed
	ask[any](t, s, "health", nil)
	if second := s.cluster.surveyed; first.IsZero() || second != first && second.Sub(first) < healthMaxAge {
		t.Errorf("surveys at %v and %v", first, second)
	}
}

// TestImportOfOversizedValue: several transactions can't help, so the console doesn't offer them.
func TestImportOfOversizedValue(t *testing.T) {
	endpoint, client := startMember(t)
	s := startConsole(t, false, endpoint)
	q := uploadOf("app/", "a.env", "a=1\nb="+strings.Repeat("x", 2<<20)+"\nc=1")
	previewImport(t, s, q)
	wantFailure(t, s, "import", q, kindRefused, "the change of app/b")
	if got := stored(t, client, "app/a"); got != "(absent)" {
		t.Errorf("the first key is %q", got)
	}
}

func TestPreviewNamesLeasedKeys(t *testing.T) {
	endpoint, client := startMember(t)
	grantWith(t, client, "app/held")
	p := ask[fields](t, startConsole(t, false, endpoint), "plan-import", uploadOf("app/", "a.env", "a=1\nheld=other"))
	if p["leased_keys"] != "app/held" {
		t.Errorf("%+v", p)
	}
}

// TestImportOffersWhatItsErrorsName follows each error's advice with the page's options.
func TestImportOffersWhatItsErrorsName(t *testing.T) {
	endpoint, _ := startMember(t)
	s := startConsole(t, false, endpoint)
	for _, tt := range []struct {
		content, advice, option string
		value                   any
	}{
		{"a: 1\n---\nb: 2\n", "--document N", "document", 2},
		{"a: 1\n---\nb: 2\n", "--whole KEY", "whole", "app.yaml"},
		{"a=1\n", "--format env", "parser", "env"},
	} {
		q := fields{"name": "app.yaml", "content": []byte(tt.content)}
		wantFailure(t, s, "plan-import", q, kindInvalid, tt.advice)
		q[tt.option] = tt.value
		if plan := ask[importPreview](t, s, "plan-import", q); plan.Count != 1 {
			t.Errorf("%s: %+v", tt.option, plan)
		}
	}
	file := []byte("a: 1\n")
	wantFailure(t, s, "plan-import", fields{"content": file, "prune": true}, kindInvalid, "pass --prefix.")
	wantFailure(t, s, "plan-import", fields{"content": file, "key": "app/", "prune": true, "whole": "k"}, kindInvalid, "Clear one")
	wantFailure(t, s, "plan-import", fields{"content": file, "parser": "xml"}, kindInvalid, "unknown")
}

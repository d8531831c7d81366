package console

import (
	"encoding/json"
	"strings"
	"testing"

	"google.golang.org/protobuf/testing/protopack"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
)

// message encodes pairs of field numbers and values, which are integers or strings.
func message(pairs ...any) string {
	var m protopack.Message
	for i := 0; i < len(pairs); i += 2 {
		number := protopack.Number(pairs[i].(int))
		switch v := pairs[i+1].(type) {
		case int:
			m = append(m, protopack.Tag{Number: number, Type: protopack.VarintType}, protopack.Varint(v))
		case string:
			m = append(m, protopack.Tag{Number: number, Type: protopack.BytesType}, protopack.String(v))
		}
	}
	return string(m.Marshal())
}

func storedObject(kind, body string) string {
	return "k8s\x00" + message(1, message(1, "v1", 2, kind), 2, body, 3, "", 4, "")
}

func storedPod(image string) string {
	metadata := message(1, "web-1", 2, "", 3, "default", 8, message(1, 1767225600, 2, 0), 11, message(1, "app", 2, "web"), 11, message(1, "tier", 2, ""),
		13, message(1, "ReplicaSet", 3, "web", 6, 1))
	return storedObject("Pod", message(1, metadata, 2, message(2, message(1, "web", 2, image), 4, -1, 10, "hi", 11, message(1, strings.Repeat("x", 40)))))
}

func storedSecret(password string) string {
	metadata := message(1, "db", 3, "default", 12, message(1, "kubectl.kubernetes.io/last-applied-configuration", 2, password))
	return storedObject("Secret", message(1, metadata, 2, message(1, "password", 2, password), 3, "Opaque"))
}

func nested(levels int) string {
	body := message(1, 1)
	for range levels {
		body = message(2, body)
	}
	return storedObject("Pod", body)
}

func TestObjectTree(t *testing.T) {
	const want = `apiVersion: v1
kind: Pod
metadata:
  name: web-1
  namespace: default
  creationTimestamp: 2026-01-01T00:00:00Z
  labels:
    app: web
    tier:
  ownerReferences:
    kind: ReplicaSet
    name: web
    controller: true
2:
  2:
    1: web
    2: web:1.42
  4: -1
  10: hi
  11:
    1: xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx
`
	if got, _ := objectText(storedPod("web:1.42")); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestExcerptsOfObjects(t *testing.T) {
	for raw, want := range map[string]string{
		storedPod("web"):                         "Pod default/web-1",
		nested(nestingMax - 1):                   "Pod",
		"k8s:enc:aescbc:v1:key1:\x00\xff:":       "Encrypted by Kubernetes (provider aescbc, name key1)",
		"k8s:enc:kms:v2:vault:\n\x01":            "Encrypted by Kubernetes (provider kms, name vault)",
		`{"kind":"Role","resources":["Secret"]}`: `{"kind":"Role","resources":["Secret"]}`,
	} {
		if got := excerpt([]byte(raw)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestBadObjectsAreBytes(t *testing.T) {
	pod := storedPod("web")
	for name, raw := range map[string]string{
		"empty":           "k8s\x00",
		"truncated":       pod[:len(pod)/2],
		"bad metadata":    storedObject("Pod", message(1, "\x0a\x7f")),
		"number as label": storedObject("Pod", message(1, message(11, 5))),
		"deep":            nested(nestingMax),
		"many fields":     storedObject("Pod", message(2, strings.Repeat(message(1, 1), fieldsMax))),
	} {
		if o := objectOf([]byte(raw)); o != nil {
			t.Errorf("%s: %.200v", name, o)
		}
	}
}

// TestListsHideSecrets calls every operation that shows a value without being asked for that value.
func TestListsHideSecrets(t *testing.T) {
	endpoint, client := startMember(t)
	s := startConsole(t, false, endpoint)
	inJSON := `{"kind":"Secret","apiVersion":"v1","data":{"password":"hunter"}}`
	for _, raw := range []string{storedSecret("hunter1"), storedSecret("hunter2"), "plain", storedSecret("hunter") + "\xff", inJSON} {
		put(t, client, "k", raw)
		for _, operation := range []string{"glance", "recent", "history", "diff", "plan-rollback"} {
			q := fields{"key": "k", "since": 1}
			if operation == "plan-rollback" {
				q["revision"] = 1
			}
			got := string(ask[json.RawMessage](t, s, operation, q))
			if strings.Contains(got, "hunter") || strings.Contains(got, "binary") {
				t.Errorf("%s: %s", operation, got)
			}
		}
		if r := ask[record](t, s, "get", fields{"key": "k"}); raw != "plain" && !r.Object.Secret {
			t.Errorf("%q is not marked as secret", raw)
		}
	}
}

func TestReadableDiffs(t *testing.T) {
	for _, c := range [][3]string{
		{`{"a":1,"b":2}`, `{"a":1,"b":3}`, `-  "b": «2»|+  "b": «3»`},
		{`{"a":1}`, `{"a": 1}`, `+{"a":« »1}`},
		{`{"a":1}`, "{\n\"a\":2}", `+"a":«2»}`},
		{storedPod("web:1"), storedPod("web:2"), "-    2: web:«1»|+    2: web:«2»"},
		{storedSecret("a"), storedSecret("b"), "the change is in hidden"},
	} {
		if got := textOf(listedLines(changeset.Change{Old: &changeset.Entry{Value: c[0]}, New: &changeset.Entry{Value: c[1]}})); !strings.Contains(got, c[2]) {
			t.Errorf("got %s, want %s", got, c[2])
		}
	}
}

// FuzzObjectOf checks that any value gives a bounded tree without invisible characters.
func FuzzObjectOf(f *testing.F) {
	for _, raw := range []string{storedPod("web\x1b"), storedSecret("\xff"), nested(nestingMax), "k8s:enc:aesgcm:v1:k:x", `{"kind":"Secret","apiVersion":"v1"}`} {
		f.Add([]byte(raw))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		o := objectOf(data)
		if o == nil {
			return
		}
		if !isText(o.Summary) || strings.Contains(o.Summary, "\n") {
			t.Errorf("the summary is %q", o.Summary)
		}
		var check func(tree []field, depth int)
		check = func(tree []field, depth int) {
			for _, f := range tree {
				if !isText(f.Name+f.Text) || depth > nestingMax+1 || f.Secret && !o.Secret {
					t.Fatalf("level %d has %+v", depth, f)
				}
				check(f.Fields, depth+1)
			}
		}
		check(o.Fields, 1)
	})
}

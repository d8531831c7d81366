package kvcmd

import (
	"fmt"
	"strings"
	"testing"
)

func TestPruneWarnsOfAbsorbedKeys(t *testing.T) {
	f := start(t)
	for i, c := range []struct{ name, before, after, warning string }{
		{"a.yaml", "l:\n- name: a", "l:\n  -name: a", "line 3: the entry for @l/0/name"},
		{"a.yaml", "db:\n  host: a", "db:\n\u3000host: b", "line 3: the entry for @db/host"},
		{"a.yaml", "db:\n  host: db1", "db:\n  host db2", "line 2: the entry for @db/host"},
		{"a.yaml", "l: [a, b, c]", "l: [a\n  b, c]", "line 2: the entry for @l/1"},
		{"a.yaml", "l: [a, b]", "l: a, b]", "line 2: the entry for @l/0"},
		{"a.yaml", "s: x\nport: 1", "s: |\n  x\n  port: 1", "line 2: the entry for @port"},
		{"a.properties", "a=1\ndb.port=2", "a=1 db.port=2", "line 2: the entry for @db.port"},
		{"a.env", "PORT=5432\nPASSWORD=x", "PORT=5432PASSWORD=y", "line 2: the entry for @PASSWORD"},
		{"a.properties", "db.host=h\ndb.port=1", "db.host=localhostdb.port = 1", "line 2: the entry for @db.port"},
		{"a.properties", "dir=logs\nport=1", "dir=logs\\\n  port=1", "line 2: the entry for @port"},
		{"a.properties", "db.port=1", "db.port8080", "line 2: the entry for @db.port"},
		{"a.properties", "db.port=1", "db.port-8080", "line 2: the entry for @db.port"},
		{"a.env", "PORT=1", "PORT8080", "line 2: the entry for @PORT"},
		{"a.properties", "db.port=1", "db.ports=1", ""},
		{"a.properties", "url=x?port=1\nport=2", "url=y?port=3", ""},
		{"a.yaml", "l: [a, b c, c b]", "l: [b c, c b]", ""},
		{"a.yaml", "db: {host: a}", "database: {host: a}", ""},
		{"a.yaml", "host: a", "db-host: a\nnote: the host has moved", ""},
	} {
		prefix := fmt.Sprintf("/%d/", i)
		var out string
		for _, text := range []string{c.before, c.after} {
			f.write(c.name, "kept: 1\n"+text+"\n")
			var err error
			out, err = typed(t, "", "import", c.name, "--prune", "--prefix", prefix, "--yes")
			f.check(out, err)
		}
		warned := strings.Contains(out, "Warning")
		if warned != (c.warning != "") || !strings.Contains(out, strings.ReplaceAll(c.warning, "@", prefix)) || !strings.Contains(out, "Deleted: "+prefix) {
			t.Errorf("%q: want the warning %q and the deleted keys, got:\n%s", c.after, c.warning, out)
		}
	}
}

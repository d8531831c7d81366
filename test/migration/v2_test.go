package migration

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// TestV2KeysStayBehind expects a warning exactly if etcd's own v2 API lists a key.
func TestV2KeysStayBehind(t *testing.T) {
	for _, version := range slices.DeleteFunc(versions(), func(v string) bool { return v > "3.5" }) {
		for place, snapshotCount := range map[string]int{"in the WAL": 100_000, "in snapshots": 5} {
			t.Run(version+"/"+place, func(t *testing.T) {
				t.Parallel()
				c := newCluster(t, program(t, version, "etcd"), version)
				for _, m := range c.Members {
					m.SetExtra("--enable-v2", fmt.Sprint("--snapshot-count=", snapshotCount))
				}
				c.start()
				for range 10 { // enough entries for a snapshot that has only etcd's members
					c.etcdctl("put", "v3", "v")
				}
				c.expectV2Warning("only members")
				c.v2("PUT service/db/config?value=x", "PUT service/db/leader?value=x&ttl=3600", "POST tasks?value=x")
				c.expectV2Warning("new keys")
				c.v2("DELETE service/db/config", "PUT service/db/leader?refresh=true&ttl=1", "DELETE tasks?recursive=true")
				c.v2("PUT cache?dir=true&ttl=2", "PUT cache/a?value=x&ttl=30") // the key's own TTL counts if the directory expires first
				c.awaitV2Keys()
				c.expectV2Warning("deleted and expired keys")
				if version == "3.5" { // etcd 3.4 lets the directory expire, and the warning is then needless
					c.v2("PUT queue/a?value=x", "PUT queue?dir=true&prevExist=true&ttl=1", "PUT clock?value=x&ttl=1")
					c.awaitV2Keys("/queue/a")
					c.expectV2Warning("a directory's refused TTL")
				}
				c.v2(randomV2Requests(400)...)
				c.expectV2Warning("random requests")
			})
		}
	}
}

// randomV2Requests uses few names, so that requests meet keys, directories and nothing.
func randomV2Requests(n int) (requests []string) {
	random := rand.New(rand.NewPCG(*seed, 2))
	pick := func(list ...string) string { return list[random.IntN(len(list))] }
	for range n {
		key := fmt.Sprint(random.IntN(n/10), pick("", "/a", "/b", "/a/a"))
		requests = append(requests, pick(
			"PUT "+key+"?"+pick("value=x", "value=y", "dir=true", "value=x&prevExist=true", "value=y&prevExist=false", "value=y&prevValue=x", "refresh=true&ttl=3600"),
			"DELETE "+key+"?"+pick("", "prevValue=x", "dir=true", "recursive=true")))
	}
	return requests
}

// v2 sends requests of the form "METHOD KEY?QUERY". A request may fail its condition.
func (c *cluster) v2(requests ...string) {
	for _, request := range requests {
		method, key, _ := strings.Cut(request, " ")
		r := must(http.NewRequestWithContext(patient(c.t), method, c.Members[0].ClientURL+"/v2/keys/"+key, nil))(c.t)
		check(c.t, must(http.DefaultClient.Do(r))(c.t).Body.Close())
	}
}

type v2Node struct {
	Key   string
	Dir   bool
	Nodes []v2Node
}

func (c *cluster) v2Keys() (keys []string) {
	var list struct{ Node v2Node }
	check(c.t, json.Unmarshal([]byte(c.get(c.Members[0].ClientURL+"/v2/keys/?recursive=true&quorum=true")), &list))
	for nodes := list.Node.Nodes; len(nodes) > 0; nodes = append(nodes[1:], nodes[0].Nodes...) {
		if !nodes[0].Dir {
			keys = append(keys, nodes[0].Key)
		}
	}
	return keys
}

func (c *cluster) awaitV2Keys(want ...string) {
	c.t.Helper()
	poll.Until(c.t, "the other keys' expiry", func() bool { return slices.Equal(c.v2Keys(), want) })
}

var v2Example = regexp.MustCompile(`warning: etcd's v2 store has keys \(about (.*?)\)`)

// expectV2Warning stops etcd, runs the import and its dry run, and starts etcd again.
func (c *cluster) expectV2Warning(stage string) {
	keys := c.v2Keys()
	database := databaseOf(c.stop())
	for _, flag := range []string{"--dry-run", "--data-dir=" + filepath.Join(c.t.TempDir(), "new")} {
		out := run(c.t, holdfast, "import", database, "--skip-hash-check", "--allow-missing-writes", flag)
		example := v2Example.FindStringSubmatch(out)
		if (example != nil) != (len(keys) > 0) || example != nil && example[1] != fmt.Sprintf("%d, such as %q", len(keys), slices.Min(keys)) {
			c.t.Errorf("%s: etcd lists the v2 keys %q, but import %s printed:\n%s", stage, keys, flag, out)
		}
	}
	c.start()
}

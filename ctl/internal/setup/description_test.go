package setup

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/server/options"
)

const threeMembers = "members:\n  n1: 10.0.0.1\n  n2: 10.0.0.2\n  n3: 10.0.0.3\n"

// wrongDescriptions has the beginning of the error for each description.
var wrongDescriptions = map[string]string{
	"":                                                      "line 1: the description has no members",
	"members:\n  - n1\n":                                    `line 2: expected lines of the form "key: value"`,
	"members:\n  n1:10.0.0.1\n":                             "line 2: expected lines",
	"members:\n  n1:\n":                                     "line 2: n1 has no address",
	"members:\n  n1: 10.0.0.256\n":                          `line 2: "10.0.0.256" is neither`,
	"members:\n  n1: 10.0.1\n":                              `line 2: "10.0.1" is neither`,
	"members:\n  n1: https://10.0.0.1\n":                    `line 2: "https://10.0.0.1" is neither`,
	"members:\n  n1: -oProxyCommand\n":                      `line 2: "-oProxyCommand" is neither`,
	"members:\n  n1: a;b\n":                                 `line 2: "a;b" is neither`,
	"members:\n  n1: 0.0.0.0\n":                             "line 2: other machines can't dial",
	"members:\n  n1: a:65535\n":                             "line 2: the port of",
	"members:\n  ../n1: a\n":                                `line 2: "../n1" is not a valid name`,
	"members:\n  root: a\n":                                 `line 2: the name "root" is reserved`,
	"members:\n  n1:\n    adress: a\n":                      `line 3: unknown key "adress" (did you mean address?)`,
	threeMembers + "  N1: 10.0.0.4\n":                       `line 5: "N1" repeats the key of line 2`,
	threeMembers + "  n1: 10.0.0.4\n":                       "line 5",
	threeMembers + "  n4: 10.0.0.3:2381\n":                  "line 5: n3 and n4 would share a port",
	threeMembers + "n4: 10.0.0.4\n":                         `line 5: unknown key "n4"`,
	threeMembers + "  log-level: warn\n":                    `line 5: "log-level" is a setting, and can't be a member's name: move the line below "settings:"`,
	threeMembers + "  certificate-lifetime: 90d\n":          `line 5: "certificate-lifetime" is a key of the description, and can't be a member's name: check its indentation`,
	threeMembers + "  Name: prod\n":                         `line 5: "Name" is a key`,
	threeMembers + "  names: db.example.com\n":              `line 5: "names" is a key`,
	threeMembers + "  backup: 10.0.0.9\n":                   `line 5: "backup" is a key`,
	threeMembers + "  settings:\n    log-level: warn\n":     `line 5: "settings" is a key`,
	"members:\n  n1:\n    address: a\n  listen: 10.0.0.1\n": `line 4: "listen" is a key`,
	threeMembers + "\tn4: 10.0.0.4\n":                       "line 5",
	threeMembers + "certificate-lifetime: 1y\n":             "line 5: the lifetime",
	threeMembers + "certificate-lifetime: 12m\n":            "line 5: the lifetime", // minutes, not months
	threeMembers + "names:\n  - a\n  - b c\n":               `line 7: "b c" is neither`,
	threeMembers + "settings:\n  log-levle: warn\n":         `line 6: unknown key "log-levle" (did you mean log-level?)`,
	threeMembers + "settings:\n  log-level: loud\n":         "line 6: ",
	threeMembers + "settings:\n  --log-level: warn\n":       `line 6: "--log-level" is not the name of a setting`,
	threeMembers + "settings:\n  force-new-cluster: true":   "line 6: init decides force-new-cluster",
	threeMembers + "settings:\n  Initial-Cluster-State: a":  "line 6: init decides initial-cluster-state",
	threeMembers + "settings:\n  client-transport-security.client-cert-auth: false\n":                  "line 6: init decides",
	threeMembers + "settings:\n  log-level: warn\n  heartbeat-interval: 500\n  max-txn-ops: 200\n":     "line 7: --election-timeout",
	threeMembers + "settings:\n  heartbeat-interval: 500\n  election-timeout: 5000\n  log-level: loud": "line 8: ",
}

func TestWrongDescriptionWritesNothing(t *testing.T) {
	for text, want := range wrongDescriptions {
		w := newWorkstation(t)
		w.write(descriptionFile, text)
		_, err := (&initFlags{fresh: true}).run(w.dir, nil, w.now)
		if err == nil || !strings.Contains(err.Error(), descriptionFile+": "+want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
		if entries, _ := os.ReadDir(w.dir); len(entries) != 1 {
			t.Errorf("%q: the folder has %v", text, entries)
		}
	}
}

const variedMembers = `names: [db.example.com]
members:
  n1: DB1.example.com.
  n2: "[fd00::2]:3379"
  n3: fd00:0::3
  n4:
    address: 203.0.113.4
    listen: 10.0.0.4
    names: 10.0.0.4
    settings: {leader-priority: 2, auto-compaction-retention: 1h}
settings:
  leader-priority: 1
`

func TestAddressesAndSettings(t *testing.T) {
	w := newWorkstation(t)
	w.write(descriptionFile, "\ufeff"+strings.ReplaceAll(variedMembers, "\n", "\r\n"))
	w.init(initFlags{fresh: true})
	for name, want := range map[string]string{
		"n1": "https://0.0.0.0:2379 https://db1.example.com:2380 http://0.0.0.0:2381 1 24h",
		"n2": "https://[fd00::2]:3379 https://[fd00::2]:3380 http://[fd00::2]:3381 1 24h",
		"n3": "https://[fd00::3]:2379 https://[fd00::3]:2380 http://[fd00::3]:2381 1 24h",
		"n4": "https://10.0.0.4:2379 https://203.0.113.4:2380 http://10.0.0.4:2381 2 1h",
	} {
		c, err := options.ParseFile([]byte(w.read("members/" + name + "/holdfast.yaml")))
		got := fmt.Sprintln(c.ListenClientURLs, c.InitialAdvertisePeerURLs, c.ListenMetricsURLs, c.LeaderPriority, c.AutoCompactionRetention)
		if err != nil || got != want+"\n" {
			t.Errorf("%s: %s (%v), want %s", name, got, err, want)
		}
	}
	server, peer := w.cert("members/n4/server.crt"), w.cert("members/n4/peer.crt")
	if server.VerifyHostname("db.example.com") != nil || peer.VerifyHostname("10.0.0.4") != nil || peer.VerifyHostname("fd00::3") == nil {
		t.Errorf("n4's certificates list %v and %v", server.DNSNames, peer.IPAddresses)
	}
}

// FuzzDescription requires that no accepted description weakens a member's settings, or puts a shell's syntax in a command.
func FuzzDescription(f *testing.F) {
	f.Add(variedMembers)
	f.Add(threeMembers + "settings: &a {log-outputs: [&b stderr, *b]}\nbackup: b:1\n")
	for text := range wrongDescriptions {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		d, err := parseDescription([]byte(text))
		if err != nil {
			return
		}
		for _, m := range d.members {
			file, _ := d.configFile(m, d.settingsOf(m))
			c, err := options.ParseFile(file)
			secure := c.ClientTLS.ClientCertAuth && c.PeerTLS.ClientCertAuth && c.ClientTLS.CRLFile != "" && c.PeerTLS.CRLFile != ""
			if err != nil || !secure || c.InitialClusterState != "existing" || c.ForceNewCluster || c.Name != m.Name {
				t.Errorf("%v:\n%s", err, file)
			}
			if word := m.Name + m.Host; strings.ContainsAny(word, " \n\t'\"`$;&|<>()*?[]\\/#") {
				t.Errorf("accepted %q", word)
			}
		}
	})
}

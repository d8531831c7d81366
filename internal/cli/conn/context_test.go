package conn

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"golang.org/x/text/encoding/unicode"

	"github.com/holdfast-db/holdfast/internal/cli"
)

const prodContext = `# production
endpoints:
  - https://p1:2379
  - https://p2:2379
cacert: ca.crt
cert: client.crt
key: client.key
`

// inContextsFolder makes a directory with contexts and empty certificates the current one.
func inContextsFolder(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.Mkdir("prod", 0o700); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"prod/ca.crt": "", "prod/client.crt": "", "prod/client.key": "",
		"prod/cert.yaml":  prodContext,
		"prod/root.yaml":  prodContext + "user: root\npassword: 007\ntimeout: 9s\n",
		"prod/alice.yaml": "endpoints: p1:2379\nuser: alice:own\n",
		"prod/bob.yaml":   "endpoints: p1:2379\nuser: bob\n",
		"prod/ipv6.yaml":  "endpoints: '[fd00::1]:2379'\ncacert: ca.crt\n",
		"prod/lost.yaml":  "endpoints: p1:2379\n\ncacert: missing.crt\n",
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// connectionAfter runs a command line that may begin with variables, and describes the connection that it would make.
func connectionAfter(t *testing.T, line string) (string, error) {
	args := strings.Fields(line)
	for ; len(args) > 0 && args[0][0] != '-'; args = args[1:] {
		name, value, _ := strings.Cut(args[0], "=")
		t.Setenv(name, value)
	}
	var f Flags
	cmd := &cobra.Command{Run: func(*cobra.Command, []string) {}}
	f.Bind(cmd)
	cmd.SetArgs(append([]string{}, args...))
	cmd.SetOut(io.Discard)
	cmd.SetErr(io.Discard)
	if err := cmd.Execute(); err != nil {
		return "", err
	}
	f.login.piped = "typed"
	user, password, err := f.login.resolve(nil)
	words := []string{f.Endpoints, f.FromDNS.Domain, f.TLS.CACert, f.TLS.Cert, f.TLS.Key, user, password, f.login.token, f.Timeout.String()}
	for word, set := range map[string]bool{"unverified": f.TLS.Insecure, "always-tls": f.TLS.Always} {
		if set {
			words = append(words, word)
		}
	}
	return filepath.ToSlash(strings.Join(strings.Fields(strings.Join(words, " ")), " ")), err
}

func TestContextPrecedence(t *testing.T) {
	inContextsFolder(t)
	const (
		files     = " prod/ca.crt prod/client.crt prod/client.key"
		prod      = "https://p1:2379,https://p2:2379" + files
		leftovers = "ETCDCTL_ENDPOINTS=old:1 HOLDFAST_DISCOVERY_SRV=old ETCDCTL_CACERT=old HOLDFAST_CERT=old HOLDFAST_KEY=old ETCDCTL_USER=old " +
			"ETCDCTL_PASSWORD=old HOLDFAST_AUTH_JWT_TOKEN=old ETCDCTL_INSECURE_SKIP_TLS_VERIFY=true ETCDCTL_INSECURE_TRANSPORT=false "
	)
	for i, c := range [][2]string{
		{"", "127.0.0.1:2379 5s"},
		{"--context prod/cert.yaml", prod + " 5s"},
		{"HOLDFAST_CONTEXT=prod/root.yaml", prod + " root 007 9s"},
		{"HOLDFAST_CONTEXT=missing --context missing --context prod/cert.yaml", prod + " 5s"},

		// --context replaces the variables, also those for which the file has no key.
		{leftovers + "--context prod/cert.yaml", prod + " 5s"},
		{leftovers + "--context prod/bob.yaml", "p1:2379 bob typed 5s"},
		{"ETCDCTL_COMMAND_TIMEOUT=7s --context prod/cert.yaml", prod + " 7s"},
		{"ETCDCTL_COMMAND_TIMEOUT=7s --context prod/root.yaml", prod + " root 007 9s"},

		// A password from the environment
		{"HOLDFAST_PASSWORD=pw HOLDFAST_CONTEXT=prod/bob.yaml", "p1:2379 bob pw 5s"},
		{"HOLDFAST_PASSWORD=pw HOLDFAST_USER=eve --context prod/bob.yaml", "p1:2379 bob typed 5s"},
		{"HOLDFAST_PASSWORD=pw --context prod/alice.yaml", "p1:2379 alice own 5s"},

		// Flags override the context, and never get a part of its login.
		{"--context prod/root.yaml --timeout 1s --password pw", prod + " root pw 1s"},
		{"--context prod/root.yaml --user bob", prod + " bob typed 9s"},
		{"--context prod/root.yaml --auth-jwt-token jwt", prod + " jwt 9s"},
		{"--context prod/root.yaml --cert c --key k", "https://p1:2379,https://p2:2379 prod/ca.crt c k 9s"},
		{"--context prod/cert.yaml --endpoints p9:2379", "p9:2379" + files + " 5s always-tls"},
		{"--endpoints https://p2:2379 --context prod/cert.yaml", "https://p2:2379" + files + " 5s always-tls"},

		// The variable's credentials go only to the context's own endpoints.
		{"HOLDFAST_CONTEXT=prod/root.yaml --endpoints p2:2379", "p2:2379" + files + " root 007 9s always-tls"},
		{"HOLDFAST_CONTEXT=prod/root.yaml --endpoints http://p2:2379", "http://p2:2379 5s"},
		{"HOLDFAST_CONTEXT=prod/root.yaml --endpoints p2:2379,other:2379", "p2:2379,other:2379 5s"},
		{"HOLDFAST_CONTEXT=prod/cert.yaml --endpoints https://p2:2379/", "https://p2:2379/" + files + " 5s always-tls"},
		{"HOLDFAST_CONTEXT=prod/cert.yaml --endpoints P2:2379", "P2:2379" + files + " 5s always-tls"},
		{"HOLDFAST_CONTEXT=prod/cert.yaml --endpoints https://p2:2380", "https://p2:2380 5s"},
		{"HOLDFAST_CONTEXT=prod/cert.yaml --endpoints http://p2:2379/", "http://p2:2379/ 5s"},
		{"HOLDFAST_CONTEXT=prod/alice.yaml --endpoints http://p1:2379", "http://p1:2379 alice own 5s"},
		{"HOLDFAST_CONTEXT=prod/ipv6.yaml --endpoints https://[FD00:0::1]:2379", "https://[FD00:0::1]:2379 prod/ca.crt 5s"},
		{"HOLDFAST_CONTEXT=prod/ipv6.yaml --endpoints http://[fd00::1]:2379", "http://[fd00::1]:2379 5s"},
		{"--endpoints https://p2:2379/ --context prod/cert.yaml", "https://p2:2379/" + files + " 5s always-tls"},
		{"HOLDFAST_CONTEXT=prod/root.yaml --discovery-srv other", "127.0.0.1:2379 other 5s"},

		{"HOLDFAST_CONTEXT=prod/cert.yaml ETCDCTL_ENDPOINTS=old:1", `78: $HOLDFAST_CONTEXT is set together with $ETCDCTL_ENDPOINTS,`},
		{"HOLDFAST_CONTEXT=prod/cert.yaml HOLDFAST_USER=eve:secret", `78: $HOLDFAST_CONTEXT is set together with $HOLDFAST_USER,`},
		{"--endpoints other:2379 --context prod/cert.yaml", "78: --endpoints other:2379 precedes --context prod/cert.yaml"},
		{"--context prod/lost.yaml", "78: context prod/lost.yaml, line 3: cacert: open prod/missing.crt"},
		{"HOLDFAST_CONTEXT=missing", "78: cannot read the context: open missing"},
		{"--context=", `64: invalid argument "" for "--context" flag: the file name is empty`},
	} {
		t.Run(strconv.Itoa(i), func(t *testing.T) {
			got, err := connectionAfter(t, c[0])
			if err != nil {
				got = fmt.Sprintf("%d: %v", cli.ExitCode(err), err)
			}
			if got != c[1] && (err == nil || !strings.HasPrefix(got, c[1])) {
				t.Errorf("%s:\n got %s\nwant %s", c[0], got, c[1])
			}
		})
	}
}

var wrongContexts = map[string]string{
	"":                                                "line 1: the context is empty",
	"-----BEGIN KEY-----\nsecret\n":                   "line 1: the file is not a context",
	"user: a\n":                                       "line 1: the context names no cluster",
	"endpoints: a:1\ncacrt: c\n":                      `line 2: unknown key "cacrt": use one of endpoints, cacert,`,
	"endpoints: a:1\n\nendpoints: b:1\n":              "line 3: endpoints is already set in line 1",
	"endpoints: a:1\n---\nendpoints: b:1\n":           "line 3: a second YAML document",
	"endpoints: a:1\nuser:\u00a0a\nkey: k":            "line 2: the line has a no-break space",
	"endpoints: []\n":                                 "line 1: endpoints is not a list of addresses",
	"endpoints:\n  - a:1\n  - b: 1\n":                 "line 3: endpoints is not a list of addresses",
	"endpoints:\n  -a:1\n  -b:1\n":                    "line 2: endpoints has an empty address, or an address with a space",
	"endpoints:\n\t- a:1\n":                           "line 2: invalid YAML",
	"endpoints: a:1\nuser:\n":                         "line 2: user has no value",
	"endpoints: a:1\nuser: [a, b]\n":                  "line 2: user is a list",
	"endpoints: a:1\nuser: \x1b\n":                    "line 2: the line has a control character",
	"endpoints: a:1\nuser: J\xfcrgen\n":               "line 2: the text is not UTF-8",
	"endpoints: a:1\ntimeout: 5\n":                    "line 2: timeout is not a duration",
	"endpoints: a:1\ninsecure-transport: maybe\n":     "line 2: insecure-transport is not a boolean",
	"endpoints: a:1\nmax-recv-bytes: 4MB\n":           "line 2: max-recv-bytes is not a size",
	"endpoints: a:1\ncert: c\n":                       "line 2: cert requires key",
	"endpoints: a:1\npassword: secret\n":              "line 2: password requires user",
	"endpoints: a:1\ndiscovery-srv: d\n":              "line 2: discovery-srv and endpoints exclude each other",
	"endpoints: a:1\nuser: a\npassword: !secret x":    "line 3: password begins with &, * or !",
	"endpoints: a:1\nuser: a\npassword: *secret\n":    "line 3: a value begins with *",
	"endpoints: a:1\nuser: a\nauth-jwt-token: secret": "line 3: auth-jwt-token and user exclude each other",
}

func TestWrongContextNamesItsLine(t *testing.T) {
	for text, want := range wrongContexts {
		_, err := parseContext([]byte(text))
		if err == nil || !strings.HasPrefix(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: %v; want %s, and no secret", text, err, want)
		}
	}
}

func TestContextAsPeopleSaveIt(t *testing.T) {
	want, err := parseContext([]byte(prodContext))
	if err != nil || want["endpoints"].value != "https://p1:2379,https://p2:2379" {
		t.Fatal(want, err)
	}
	crlf := strings.ReplaceAll(prodContext, "\n", "\r\n")
	utf16, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(crlf)
	for _, text := range []string{crlf, "\ufeff" + crlf, utf16, prodContext + "---\n", strings.ReplaceAll(prodContext, "\n", "  \n")} {
		if got, err := parseContext([]byte(text)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: %v, %v", text, got, err)
		}
	}
}

// FuzzContext: an error names a line, and the flags accept each value of a valid context.
func FuzzContext(f *testing.F) {
	f.Add([]byte(prodContext + "user: a\npassword: b\ntimeout: 1s\ninsecure-transport: false\nmax-recv-bytes: 9\n"))
	for text := range wrongContexts {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		file, err := parseContext(content)
		if err != nil {
			if !strings.HasPrefix(err.Error(), "line ") {
				t.Fatalf("no line in %q", err)
			}
			return
		}
		var flags Flags
		cmd := &cobra.Command{}
		flags.Bind(cmd)
		for name, s := range file {
			if err := cmd.Flags().Set(name, s.value); err != nil {
				t.Fatal(err)
			}
		}
		if file.has("endpoints") == file.has("discovery-srv") || len(flags.Members()) == 0 {
			t.Fatalf("%v doesn't name one cluster", file)
		}
	})
}

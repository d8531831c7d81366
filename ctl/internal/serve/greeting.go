package serve

import (
	"cmp"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/server"
)

// defaultClientURL is the address that the client commands use without --endpoints.
const defaultClientURL = "http://127.0.0.1:2379"

// greet ends a member's start at a terminal with the member's address and the next command.
func greet(s *server.Server, cfg server.Config) {
	if filepath.Base(os.Args[0]) == "etcd" { // programs that start etcd at a terminal parse each line as JSON
		return
	}
	if !isTerminal(os.Stderr) || !inForeground(os.Stderr) { // after `stty tostop`, a write would stop a background job
		return
	}
	flushLog(s.Logger())
	next := nextCommand(clientURL(cfg, s.ClientAddrs()[0]), s.Status().Revision <= 1)
	fmt.Fprintf(os.Stderr, "\nHoldfast serves clients at %s until Ctrl-C.\n%s\n\n", cfg.ListenClientURLs, next)
}

// flushLog waits for the records that the member's log has buffered.
func flushLog(log *slog.Logger) {
	if buffered, ok := log.Handler().(interface{ Flush() }); ok {
		buffered.Flush()
	}
}

// nextCommand proposes a write only for a store that has never had a key.
func nextCommand(address string, unused bool) string {
	secure := strings.HasPrefix(address, "https:") || strings.HasPrefix(address, "unixs:")
	command, certificates := "status", ""
	if secure {
		certificates = ", with your --cacert, --cert and --key"
	} else if unused {
		command = "put greeting hello"
	}
	if address != defaultClientURL || conn.FromEnv("ENDPOINTS") != "" || os.Getenv("HOLDFAST_CONTEXT") != "" {
		command += " --endpoints " + cli.Quoted(address)
	}
	return fmt.Sprintf("In another terminal, try%s:\n  %s %s", certificates, program(), command)
}

// program returns this program's name as the user has typed it, because the program may not be in $PATH.
func program() string { return cli.Quoted(os.Args[0]) }

// clientURL returns a URL at which this machine reaches the member. bound is the address of the first listen URL.
func clientURL(cfg server.Config, bound net.Addr) string {
	listen := firstOf(cfg.ListenClientURLs)
	tcp, ok := bound.(*net.TCPAddr)
	switch {
	case !ok:
		return listen
	case strings.HasPrefix(listen, "https:"): // the certificate has the advertised name
		return cmp.Or(firstOf(cfg.AdvertiseClientURLs), listen)
	}
	host := tcp.IP.String()
	if tcp.IP.IsUnspecified() {
		host = "127.0.0.1"
	}
	return (&url.URL{Scheme: "http", Host: net.JoinHostPort(host, strconv.Itoa(tcp.Port))}).String()
}

func firstOf(list string) string {
	first, _, _ := strings.Cut(list, ",")
	return strings.TrimSpace(first)
}

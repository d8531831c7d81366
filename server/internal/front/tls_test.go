package front

import (
	"bytes"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/server/internal/logging"
)

// A client that keeps retrying with a wrong certificate does not fill the log.
func TestRejectedShareALine(t *testing.T) {
	one, other := net.Pipe()
	defer one.Close()
	defer other.Close()
	var text bytes.Buffer
	var lines logging.Repeats
	for range 100 {
		for _, why := range []string{"no certificate", "bad certificate"} {
			LogRejected(slog.New(slog.NewTextHandler(&text, nil)), "rejected", tls.Server(one, &tls.Config{}), errors.New(why), &lines)
		}
	}
	if n := strings.Count(text.String(), "\n"); n != 2 {
		t.Errorf("%d lines: %s", n, &text)
	}
}

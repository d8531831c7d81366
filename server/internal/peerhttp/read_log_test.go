package peerhttp

import (
	"bytes"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestReadLogAccountsForEveryRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var text bytes.Buffer
		l := &ReadLog{Log: slog.New(slog.NewTextHandler(&text, nil))}
		read := func(host, times int) {
			for port := range times {
				l.record(&http.Request{RemoteAddr: fmt.Sprintf("192.0.2.%d:%d", host, port)})
			}
		}
		expect := func(lines int, parts ...string) {
			t.Helper()
			synctest.Wait()
			l.mu.Lock()
			defer l.mu.Unlock()
			for _, part := range parts {
				if got := text.String(); strings.Count(got, "\n") != lines || !strings.Contains(got, part) {
					t.Errorf("want %d lines, with %q:\n%s", lines, part, got)
				}
			}
			text.Reset()
		}
		for host := range readLinesMax + 5 {
			read(host, 100)
		}
		read(1, 7)
		expect(readLinesMax, "remote-addr=192.0.2.0:19 ")
		time.Sleep(readPeriod)
		expect(readLinesMax+1, `=192.0.2.0 certificate="" reads=80`+"\n", `=192.0.2.1 certificate="" reads=107`+"\n", `=others certificate="" reads=500`+"\n")
		read(99, readLinesMax+3)
		l.Flush()
		expect(readLinesMax+1, "remote-addr=192.0.2.99:0 ", `=192.0.2.99 certificate="" reads=3`+"\n")
	})
}

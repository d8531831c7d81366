package driver

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-db/holdfast/member/auth"
)

// A flood of one change is cut short and counted, and doesn't hide another change.
func TestAuditIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		a := newAudit(slog.New(slog.NewTextHandler(&log, nil)))
		for range 1000 {
			a.authChanged(1, auth.Caller{}, &auth.RoleAdd{Name: "r"})
		}
		a.authChanged(2, auth.Caller{}, &auth.Disable{})
		<-time.After(time.Second)
		a.authChanged(3, auth.Caller{}, &auth.RoleAdd{Name: "r"})
		for text, want := range map[string]int{"created a role": 101, "disabled authentication": 1, "left-out=900": 1} {
			if got := strings.Count(log.String(), text); got != want {
				t.Errorf("%d lines with %q, want %d", got, text, want)
			}
		}
	})
}

// An entry after the stored commit index may or may not have been logged before the restart.
func TestAuditMarksReplayedTail(t *testing.T) {
	var log strings.Builder
	a := newAudit(slog.New(slog.NewTextHandler(&log, nil)))
	a.commit, a.last = 1, 2
	for index, want := range map[uint64]string{1: "", 2: `"disabled authentication" replayed=true index=2`, 3: `"disabled authentication" index=3`} {
		log.Reset()
		a.authChanged(index, auth.Caller{}, &auth.Disable{})
		if _, got, _ := strings.Cut(strings.TrimSpace(log.String()), "msg="); got != want {
			t.Errorf("entry %d: logged %q, want %q", index, got, want)
		}
	}
}

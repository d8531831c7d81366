package budget

import (
	"context"
	"runtime"
	"testing"
	"testing/synctest"
	"time"
)

func TestScansLeaveOneCPUFree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var busy, other Conn
		scan := func(c *Conn) (func(), error) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			return c.Scan(ctx)
		}
		var finish func()
		running := 0
		for done, err := scan(&busy); err == nil && running < 10_000; done, err = scan(&busy) {
			finish, running = done, running+1
		}
		if want := max(runtime.GOMAXPROCS(0)-1, 1); running != want {
			t.Fatalf("%d reads run, want %d", running, want)
		}
		if _, err := scan(&other); err != nil {
			t.Errorf("another connection's read: %v", err)
		}
		finish()
		if _, err := scan(&busy); err != nil {
			t.Errorf("a read after another has finished: %v", err)
		}
	})
}

package periodic

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestRelatedPeriodsShareWakeUps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		second := time.Now().Truncate(time.Second).Add(time.Second)
		time.Sleep(time.Until(second) - 300*time.Millisecond)
		slow := Next(time.Second)
		time.Sleep(170 * time.Millisecond)
		if a, b := <-Next(200*time.Millisecond), <-slow; !a.Equal(second) || !b.Equal(second) {
			t.Errorf("woke up at %v and %v, want %v", a, b, second)
		}
		if got := (<-Next(time.Second)).Sub(second); got != time.Second {
			t.Errorf("the next wake-up came after %v", got)
		}
	})
}

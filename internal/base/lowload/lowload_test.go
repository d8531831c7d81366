package lowload

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestMeter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began = time.Now()
		var m Meter
		m.Events(fewEvents)
		m.Frame(fewBytes)
		if !m.Now() {
			t.Error("a little is too much")
		}
		for _, much := range []func(){func() { m.Events(fewEvents + 1) }, func() { m.Frame(fewBytes + 1) }} {
			much()
			time.Sleep(after - 1)
			if m.Now() {
				t.Error("calm too soon")
			}
			time.Sleep(time.Nanosecond)
			if !m.Now() {
				t.Error("never calm again")
			}
		}
	})
}

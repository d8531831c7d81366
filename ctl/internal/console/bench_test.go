package console

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	holdfast "github.com/holdfast-db/holdfast/server"
)

// BenchmarkFirstScreen times the requests of the page's first screen on a new connection, at ten thousand and at a
// million keys, and measures this process's memory. The member is another process. The benchmark fails if the screen
// takes a second, or if the memory grows with the number of keys.
//
//	go test -run '^$' -bench FirstScreen -benchtime 5x ./ctl/internal/console
func BenchmarkFirstScreen(b *testing.B) {
	for _, shape := range []struct {
		name string
		key  func(i int) string
	}{
		{"flat", func(i int) string { return fmt.Sprintf("key-%07d", i) }},
		{"nested", func(i int) string { return fmt.Sprintf("/apps/%03d/%02d/key-%07d", i%200, i/200%50, i) }},
		{"wide", func(i int) string { return fmt.Sprintf("%03d/key-%07d", i%200, i) }},
	} {
		b.Run(shape.name, func(b *testing.B) {
			endpoint, client := startMember(b, manyOps, func(c *holdfast.Config) { c.MaxRequestBytes = 8 << 20 })
			loaded, heaps := 0, []float64{}
			for _, keys := range []int{10_000, 1_000_000} {
				for ; loaded < keys; loaded += 10_000 {
					var puts []clientv3.Op
					for i := range 10_000 {
						puts = append(puts, clientv3.OpPut(shape.key(loaded+i), `{"enabled": true, "replicas": 3}`))
					}
					ok(b)(client.Txn(b.Context()).Then(puts...).Commit())
				}
				b.Run(fmt.Sprint(keys), func(b *testing.B) { heaps = append(heaps, measureScreens(b, endpoint)) })
			}
			if len(heaps) == 2 && heaps[1] > heaps[0]+1<<20 {
				b.Errorf("the live heap grew from %.0f to %.0f bytes", heaps[0], heaps[1])
			}
		})
	}
}

// measureScreens returns the live heap in bytes, with a console that has shown its first screen and searched in vain.
func measureScreens(b *testing.B, endpoint string) float64 {
	b.ReportAllocs()
	var s *server
	for b.Loop() {
		if s != nil {
			s.cluster.close()
		}
		began := time.Now()
		s = startConsole(b, false, endpoint)
		ask[any](b, s, "revision", nil)
		ask[listing](b, s, "glance", nil)
		page := ask[listing](b, s, "list", nil)
		for len(page.Entries) == 1 && page.Entries[0].Folder { // the page opens a single folder
			page = ask[listing](b, s, "list", fields{"key": page.Entries[0].Key})
		}
		if took := time.Since(began); took > time.Second || len(page.Entries) != entriesMax {
			b.Errorf("%d entries in %v", len(page.Entries), took)
		}
	}
	began := time.Now()
	found := ask[results](b, s, "search", fields{"key": "absent"})
	b.ReportMetric(time.Since(began).Seconds()*1000, "ms/search")
	b.ReportMetric(float64(found.Searched), "keys/search")
	var memory runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the pools
	runtime.ReadMemStats(&memory)
	runtime.KeepAlive(s)
	b.ReportMetric(float64(memory.HeapAlloc), "live-B")
	return float64(memory.HeapAlloc)
}

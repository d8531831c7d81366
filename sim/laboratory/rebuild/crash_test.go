package rebuild

import "testing"

func TestParseCrash(t *testing.T) {
	const (
		overflow = "runtime stack:\nruntime.newstack()\n\t/go/stack.go:1207 +0x5fd\n\n"
		frames   = "p.leaf()\n\t/my dir/p.go:8 +0x7a\np.f()\n\t/my dir/p.go:12 +0x5\np.f()\n\t/my dir/p.go:12 +0x5\n\n"
		labeled  = "goroutine 28 gp=0xe5 m=6 [running labels:{\"seed\": \"17\"}]:\n" + frames
	)
	for report, want := range map[string]Crash{
		"":                       {},
		overflow + labeled:       {Seed: "17", Recursion: "/my dir/p.go:12"},
		"panic: x\n\n" + labeled: {Seed: "17"},
		"goroutine 1 [running]:\n" + frames + labeled: {},
	} {
		if got := ParseCrash(report); got != want {
			t.Errorf("got %+v, want %+v, for:\n%s", got, want, report)
		}
	}
}

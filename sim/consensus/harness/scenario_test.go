package harness_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/sim"
	"github.com/holdfast-db/holdfast/sim/consensus"
	"github.com/holdfast-db/holdfast/sim/consensus/harness"
	"github.com/holdfast-db/holdfast/sim/consensus/shortraft"
)

const led = "closing off\nprobe off\nfsync 1ms\ncampaign 1\nput a 1\nwait 50ms\n"

// Each scenario follows led. It must pass, and must fail without its first line.
var effects = []string{
	"isolate 1\nexpect leader not 1\nexpect leads 1\nexpect term 1 < leader\nreconnect\nexpect follower 1",
	"partition 1 2 | 3\nput b 2\nexpect log 3 lacks b for 100ms\nexpect log 2 has b\nuncut 1-3\nexpect local b 2 on 3",
	"cut 2>1 3>1 for 100ms\nsend put b 2\nexpect not committed b for 90ms\nexpect committed b on 2\nexpect answer b ok",
	"loss 1>2 percent 100\nput b 2\nexpect not caught-up 2 for 100ms\nheal\nexpect caught-up 2",
	"slow 1>2 1>3 30ms\nput b 2\nexpect not took b < 30ms\nexpect took b < 40ms",
	"throttle 1>2 1>3 bytes 500\nput b 2\nexpect not took b < 20ms\nheal\nwait 1s\nput c 3\nexpect took c < 9ms",
	"clog 1 for 30ms\nput b 2\nexpect not took b < 30ms",
	"delay 1>2 1>3 9ms\nsend get a\nexpect read a 1\nexpect not took a < 9ms",
	"flap 1 2 50ms times 2\nwait 101ms\nput b 2\nexpect log 2 lacks b for 40ms",
	"slowdisk 2 1s\nput b 2\nwait 9ms\nkill 2\nstart 2\nclaim state 2 last 3\nput c 3\nexpect state 2 last 4 durable 3\nexpect log 2 lacks c for 500ms",
	"crash 2 torn for 50ms\nexpect up 2 for 30ms\nsend put b 2\nexpect stopped 2\nexpect up 2 within 50ms",
	"pause 1 100ms\nsend get a on 1\nexpect answer a pending for 99ms\nexpect read a 1",
	"freeze 2\nstop 1\nisolate 3\nexpect state 2 follower term 1 vote 1 for 2s",
	"clock 2 slow ppm 900000\nstop 1\nstop 3\nexpect term-changes < 1 for 1s",
	"burst 1 times 5\nexpect count writes-acknowledged >= 5 more",
	"put a 2\nname old leader\ncrash old\nexpect value a 2\nexpect value b none",
	"campaign 2\nexpect leader 2\nsend put b 2 on 1\nexpect answer b refused",
	"isolate 1\nsend put b 2 on 1\nexpect answer b ambiguous",
	"replay 1 times 100\nexpect count messages >= 20 more within 1ms",
	"manual\nstep put 1\nstep deliver 1>2\nexpect state 3 last 2 for 1s\nstep deliver 2>1 1\nexpect state 1 commit 3\nstep snapshot 1\nexpect state 1 first 4",
	"manual disks 1\nstep put 1\nstep put 1\nstep put 1\nstep sync 1 1\nstep crash 1 1\nexpect state 1 follower last 4",
	"manual\nstep get 1\nstep campaign 2\nstep drop\nstep tick 2 40\nstep deliver 2>3\nexpect state 3 term 3",
	"at event 200 stop 3\nexpect stopped 3",
	"stop 3\nwait 1m\nstart 3\nbranch 1\nexpect stopped 3\nexpect duration = 1s",
}

func TestStepsTakeEffect(t *testing.T) {
	for _, steps := range effects {
		cause, rest, _ := strings.Cut(steps, "\n")
		if r := play(t, shortraft.Protocol, led+steps); r.Failure != nil {
			t.Errorf("%s: %v", cause, r.Failure)
		}
		if r := play(t, shortraft.Protocol, led+rest); r.Failure == nil || r.Failure.Check != harness.CheckScenario {
			t.Errorf("without %s: %v", cause, r.Failure)
		}
	}
}

// TestMeasurements: a put takes the client's round trip, the round trip to the nearest follower, and one sync.
func TestMeasurements(t *testing.T) {
	r := play(t, shortraft.Protocol, `
election 1s
fsync 2ms
region a 1
region b 2
region c 3
rtt a b 20ms
rtt 60ms
campaign 1
load put rate 100/s from c
wait 1s
measure steady
wait 2s
end steady
expect p50 steady > 82ms
expect p90 steady < 86ms
expect throughput steady > 80/s
expect failed steady = 0
expect leaders = 1
measure failover
crash leader
wait 5s
load off drain
expect unanswered = 0`)
	if r.Failure != nil {
		t.Fatal(r.Failure)
	}
	w := r.Metrics.Window("failover")
	if w.Leaderless < 900*time.Millisecond || w.Outages.Longest() < 900*time.Millisecond || len(r.Metrics.Window("steady").Outages) > 0 {
		t.Errorf("got %+v", r.Metrics.Windows)
	}
}

func TestScenariosAreRefused(t *testing.T) {
	for text, want := range map[string]string{
		"wait 1s\nwipe 1":                   "line 2, column 1: the action wipe",
		"watch x":                           "needs Holdfast's member",
		"load txn rate 1/s":                 "needs Holdfast's member",
		"relay on":                          "needs Holdfast's member",
		"expect voters 1":                   "the condition voters",
		"expect leader":                     "consensus.Viewer",
		"plot median elections":             "consensus.Viewer",
		"campaign 1":                        "consensus.Campaigner",
		"crash 4":                           "no member 4",
		"crash 1 op 2":                      "no files",
		"burst 1 times 99999999":            "exceeds the limit",
		"expect count tears >= 1":           "no counter",
		"step campaign 1":                   "consensus.Campaigner",
		"step snapshot 1":                   "consensus.Snapshotter",
		"step deliver 4>1":                  "no member 4",
		"step deliver 1>1":                  "a link between two members",
		"step sync 1 0":                     "expected 1 to",
		"step put 1 2":                      "the end of the line",
		"step jump":                         "one of deliver",
		"manual disks":                      "the number of a member",
		"cpu byte 1ns\nmanual":              "remove the settings bandwidth and cpu",
		"cpu 20us":                          "per message, per byte or both",
		"cpu message 1s":                    "at most 100ms",
		"cpu byte 0.0001ns":                 "at most 100us",
		"bandwidth 0MB/s":                   "from 10kB/s",
		"bandwidth 100000":                  "from 10kB/s",
		"disk aws-gp3\nset Disk.SyncMean 5": "remove one of the two",
		"faults rot":                        "no fault",
		"set Protocol.Q 1":                  "no parameter",
		"set Net.DropPM 1":                  "no setting",
		"set Load.Keys 0":                   "from 1 to",
	} {
		if _, err := harness.ParseScenario(text, nil, Protocol); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestParams(t *testing.T) {
	p := Protocol
	p.Params = map[string]int{"A": 1, "B": 2, "C": 3}
	s, err := harness.ParseScenario("param x 5\nset Protocol.A $x\nset Protocol.B 6", map[string]string{"x": "7"}, p, shortraft.Protocol)
	if err != nil {
		t.Fatal(err)
	}
	p.Validate = func(c consensus.Config) error { return fmt.Errorf("%v", c.Params) }
	_, err = harness.Shrink(t.Context(), p, harness.Options{Scenario: s, Set: map[string]string{"Protocol.B": "8"}})
	if err == nil || !strings.Contains(err.Error(), "map[A:7 B:8 C:3]") {
		t.Errorf("got %v", err)
	}
}

// FuzzScenario: no accepted scenario makes the driver panic, or a correct protocol unsafe.
func FuzzScenario(f *testing.F) {
	for _, steps := range effects {
		f.Add(led + steps)
	}
	f.Add("bandwidth 1.5Mbit/s\ncpu message 20us byte 0.5ns\n" + led + "burst 1 times 50\nwait 1ms\ncrash 1 for 1ms")
	f.Fuzz(func(t *testing.T, text string) {
		s, err := harness.ParseScenario(text+"\nbranch 0.5", nil, shortraft.Protocol)
		if err != nil {
			return
		}
		if r := harness.Run(shortraft.Protocol, harness.Options{Scenario: s, Film: true}); r.Class == sim.Crashed || r.Class == sim.Unsafe {
			t.Fatal(r.Failure)
		}
	})
}

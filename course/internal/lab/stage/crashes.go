package stage

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// The families of this file don't know which member leads, so their lines expect nothing. The harness checks safety.

// needsTarget ends a line that fails if an earlier crash has left its action without a target.
const needsTarget = " " + optionalComment + "the action has a target"

// crashes returns the settings that add power cuts at writes, and reads at the members that are likely to be outdated.
func (a *author) crashes(percents ...int) (settings string) {
	if a.has >= withDisk {
		settings = fmt.Sprintf("set Host.CrashPercent %d\n", pick(a, percents...))
	}
	if a.has >= withReads {
		settings += "set Load.EagerPercent 100\n"
	}
	return settings
}

var nodesLine = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\nnodes (\d)`) })

// interrupted returns a family that repeats each script with power cuts at a sample of its writes, and with the stage's features.
func interrupted(name, about string, has features, repeats int, scripts []Check) Check {
	scripts = timed(scripts)
	return generated(name, about, has, repeats*len(scripts), func(a *author) {
		a.repeat(scripts[a.variation%len(scripts)], a.crashes(4, 10, 20)+a.moderateSizes(withSnapshots))
	})
}

// timed omits the scripts with manual steps.
func timed(scripts []Check) []Check {
	return slices.DeleteFunc(slices.Clone(scripts), func(c Check) bool { return strings.Contains(c.Script, "\nmanual\n") })
}

// repeat writes the steps of a script without its expectations, and with further settings.
func (a *author) repeat(original Check, further string) {
	settings, steps, _ := strings.Cut(original.Script, "\n\n")
	settings = settings[strings.Index(settings, "\nseed ")+1:] + "\n" + further
	if !strings.Contains(settings, "Host.SnapshotEntries") {
		settings += a.snapshots(1, 2, 3, 5)
	}
	a.nodes, _ = strconv.Atoi(nodesLine().FindStringSubmatch(settings)[1])
	a.add("# These are the steps of %s, without its expectations.\n%s", original.Name, settings)
	for line := range strings.Lines(steps) {
		if step, _, _ := strings.Cut(line, "#"); strings.TrimSpace(step) != "" {
			a.attempt(strings.Fields(step))
		}
	}
	a.add("# Every member tries to lead.\nreconnect")
	for _, member := range a.members() {
		a.add("campaign %d%s\nwait 5ms\nburst %[1]d\nwait 25ms", member, needsTarget)
	}
}

// attempt writes a script's step in a form that can't fail, and that takes little time if a crash has made the step futile.
func (a *author) attempt(words []string) {
	after := func(word string) string {
		if i := slices.Index(words, word); i >= 0 {
			return words[i+1]
		}
		return ""
	}
	shortened := func(text string) string {
		if d, _ := time.ParseDuration(text); d > 400*time.Millisecond {
			return "400ms"
		}
		return text
	}
	switch verb := words[0]; {
	case verb == "expect" && after("within") != "":
		a.add("wait until %s within %s", strings.Join(words[1:len(words)-2], " "), shortened(after("within")))
	case verb == "expect" && after("for") != "":
		a.add("wait %s", shortened(after("for")))
	case verb == "expect":
	case verb == "put":
		if leader := after("on"); leader != "" { // the leader may have crashed
			a.add("campaign %s%s\nwait until leads %[1]s within 50ms", leader, needsTarget)
		}
		a.add("send %s\nwait until not answer %s pending within 200ms", strings.Join(words, " "), cmp.Or(after("as"), words[1]))
	case verb == "wait":
		a.add("%s", strings.Join(words, " "))
	default:
		if times, _ := strconv.Atoi(after("times")); verb == "burst" && times > 12 {
			words[slices.Index(words, "times")+1] = "12"
		}
		a.add("%s%s", strings.Join(words, " "), needsTarget)
	}
}

// mixed returns a family of elections, requests and faults in quick succession. A random run spends most of its calls
// waiting for timeouts, so these scripts reach far more changes of the leader with the same number of calls.
func mixed(name, about string, has features, seeds int) Check {
	return generated(name, about, has, seeds, func(a *author) {
		a.mix(a.moderateSizes(withSnapshots))
	})
}

// mix writes one such script, with further settings.
func (a *author) mix(further string) {
	a.nodes = []int{3, 5, 3, 4, 3, 2, 3, 5, 3, 1}[a.variation%10]
	a.add("seed 1\nnodes %d\nelection 200ms..400ms heartbeat 20ms\nset Load.Keys 1", a.nodes)
	if a.has < withDisk { // the closing phase must not restart the members
		a.add("faults %s", strings.ReplaceAll(networkFaults, " ", ","))
	}
	if a.has < withReads {
		a.add("set Load.ReadPercent 0")
	}
	a.add("%s%s%s", a.snapshots(1, 2, 3, 5), a.crashes(0, 5, 15, 25), further)
	for range 10 {
		a.term()
	}
}

// term lets a member campaign, often the same member again, and then mixes requests and faults.
func (a *author) term() {
	if a.has >= withDisk && pick(a, true, false, false, false) { // the followers may commit an entry that their leader loses
		a.add("reconnect\nwait 1ms\nslowdisk $L 20ms for 1ms\nburst $L\nwait 3ms")
		a.restart(a.leader)
	} else if pick(a, true, true, true, false) {
		a.leader = 1 + a.random.IntN(a.nodes)
	}
	a.add("campaign $L\nwait until leads $L within 4ms")
	for range 1 + a.random.IntN(4) {
		order := a.members()
		a.follower, a.spare = order[0], order[len(order)-1]
		if a.nodes > 1 && pick(a, true, false) {
			a.disturb(order)
		}
		if a.has >= withDisk && pick(a, true, false, false, false) {
			a.add(pick(a, "slowdisk %d 10ms for 10ms", "crash %d\nstart %[1]d"), pick(a, a.leader, a.follower))
		}
		if pick(a, true, true, false) {
			a.add("burst %d times %d", pick(a, a.leader, a.leader, a.leader, a.follower), pick(a, 1, 1, 2, 4))
		}
		if pick(a, true, false) {
			a.get(a.leader, a.follower)
		}
		a.add("wait %s", pick(a, "300us", "1ms", "3ms", "3ms", "22ms"))
	}
}

// disturb changes the network of two or more members, or repeats old messages.
func (a *author) disturb(order []int) {
	switch a.random.IntN(8) {
	case 0, 1:
		a.add("reconnect")
	case 2:
		a.add("reconnect\nisolate $L")
	case 3:
		a.separate(order, 1+a.random.IntN(a.nodes-1))
	case 4:
		a.add("cut $F>$S for 30ms")
	case 5, 6: // these messages arrive in a later term
		a.add("slow $F>$S $S>$F %dms for 5ms", pick(a, 5, 20, 60))
	default:
		a.add("replay %d times 12%s", pick(a, a.leader, a.follower), needsTarget)
	}
}

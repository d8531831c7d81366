package sim

import (
	"fmt"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/mvcc"
)

// worldVerbs end the faults, or direct the clients.
var worldVerbs = []verb{
	{"heal", nil, doHeal, "heals all faults, stops frame loss, and starts stopped members"},
	{"end", nil, func(*World, *Action) bool { return true }, "marks the end of the faults and the start of the final checks, which otherwise follow the last line"},
	{"attract-clients", []param{pTarget}, doAttractClients, "directs half of the clients to this member"},
	{"read-back", []param{pTarget, pFor}, doReadBack, "reads every write back from this member at once"},
	{"renew", []param{pTarget, pCount("lease")}, doRenew, "sends the member a keep-alive for lease N"},
	{"ask-progress", []param{pTarget}, doAskProgress, "requests progress notifications on the member's watch streams"},
	{"leave", []param{pTarget, pWord(false, "down", "cut", "deaf")}, doLeave,
		"leaves the member permanently down, isolated, or deaf (it sends but doesn't receive); the final checks exclude it"},
}

func doHeal(w *World, _ *Action) bool {
	f := w.faults
	f.running = false
	for _, r := range f.repairs {
		f.mend(r)
	}
	f.repairs, f.traps = nil, nil
	w.net.heal()
	for _, n := range w.nodes {
		n.clientUp = !n.broken
		n.damage.replaceMemory()
		n.endPauses()
		n.repairDisk()
		if n.stuck() {
			n.kill()
		}
		n.restartIfDamaged()
		n.finishMove()
		n.stopToVouch()
		if !n.up && !n.removed && !n.broken && n.epoch > 0 {
			n.start()
		}
	}
	return true
}

func doLeave(w *World, a *Action) bool {
	n := w.target(a.Who)
	if n == nil || n.removed {
		return false
	}
	n.broken, n.clientUp = true, false
	w.count.add("members left broken")
	if a.Word == "down" {
		n.powerLoss()
		return true
	}
	w.faults.cutOff(n, a.Word == "deaf")
	w.load.connectionsLost(n)
	return true
}

func doReadBack(w *World, a *Action) bool {
	n := w.target(a.Who)
	if n == nil || w.load == nil || a.For == 0 {
		return false
	}
	w.load.readBackFrom, w.load.readBackUntil = n.id, w.now+a.For
	return true
}

func doAttractClients(w *World, a *Action) bool {
	n := w.target(a.Who)
	if n == nil || w.load == nil {
		return false
	}
	for i, c := range w.load.clients {
		if i%2 == 0 {
			c.node = n.id
		}
	}
	return true
}

func doRenew(w *World, a *Action) bool {
	n := w.target(a.Who)
	if n == nil || w.load == nil {
		return false
	}
	c := w.load.reader()
	if c == nil {
		return false
	}
	c.node = n.id
	c.send(&op{kind: opKeepAlive, lease: a.Count})
	return true
}

func doAskProgress(w *World, a *Action) bool {
	n := w.target(a.Who)
	if n == nil || !n.up || w.load == nil {
		return false
	}
	asked := false
	for _, s := range w.load.streams {
		if s.node != n {
			continue
		}
		asked = true
		n.enqueue(replica.WatchProgressEvent{Stream: s.id})
		if uint64(raftOf(n.rep).Commit()) > stateOf(n.rep).AppliedIndex() {
			w.count.add("progress asked of a state machine that lags")
		}
	}
	return asked
}

// loadVerbs send requests in addition to the workload.
var loadVerbs = []verb{
	{"burst", []param{pTarget, pCount("times"), pFor}, doBurst, "sends the member N puts from new clients, spread over the duration"},
}

// doBurst builds a long uncommitted tail. The workload can't, because each client waits for its response.
func doBurst(w *World, a *Action) bool {
	n := w.target(a.Who)
	if n == nil || !n.up || w.load == nil {
		return false
	}
	times := max(a.Count, 1)
	for i := range times {
		w.at(a.For*i/times, eventClient, uint8(n.id), func() {
			c := w.oneShotClient(n)
			if w.plan.Load.Users {
				c.user = userName(c.id)
			}
			key := fmt.Sprintf("burst/%d", c.id)
			c.send(&op{kind: opPut, body: &mvcc.PutRequest{Key: []byte(key), Value: []byte(key)}})
		})
	}
	return true
}

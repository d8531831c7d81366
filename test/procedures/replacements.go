package procedures

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/test/runner"
)

// These procedures are scripts for etcd that replace three members in turn, under writes. A script stops the next
// member as soon as the new member responds, so the cluster loses its quorum unless the new member votes by then.
var replacementProcedures = []procedure{{
	name:    "replace-in-turn-status",
	summary: "Three members are replaced in turn, under writes. The script waits for `etcdctl endpoint status`.",
	source:  etcdReconfiguration,
	steps:   replaceInTurn(asVoter, untilEtcdctl("status")),
}, {
	name:    "replace-in-turn-health",
	summary: "The same, waiting for `etcdctl endpoint health`.",
	steps:   replaceInTurn(asVoter, untilEtcdctl("health")),
}, {
	name:    "replace-in-turn-probe",
	summary: "The same, waiting for `/health`.",
	steps:   replaceInTurn(asVoter, untilProbe("/health")),
}, {
	name:    "replace-in-turn-readyz",
	summary: "The same, waiting for `/readyz`.",
	steps:   replaceInTurn(asVoter, untilProbe("/readyz")),
}, {
	name:    "replace-in-turn-list",
	summary: "The same, waiting until `etcdctl member list` shows the new member as started.",
	steps:   replaceInTurn(asVoter, untilListed),
}, {
	name:    "replace-in-turn-learner",
	summary: "The same with learners, which the script promotes once they respond.",
	steps:   replaceInTurn(asLearner, untilPromoted),
}, {
	name:       "replace-in-turn-wiped",
	summary:    "The same, but the script only wipes each member.",
	beyondEtcd: true,
	steps:      replaceInTurn(asBefore, untilEtcdctl("status")),
}}

// replacementDelay is the delay of each link. A promotion takes several round trips, which must outlast a script's poll.
const replacementDelay = 60 * time.Millisecond

// replacementStep acts on member n. The member via runs.
type replacementStep func(t *runner.Trial, n, via int)

func replaceInTurn(register, await replacementStep) func(*runner.Trial) {
	return func(t *runner.Trial) {
		t.BehindProxies(1, 2, 3)
		t.Boot(1, 2, 3)
		t.Delay(replacementDelay, 1, 2, 3)
		t.Delay(replacementDelay, 2, 3)
		stopWrites := keepWriting(t, 1, 2, 3)
		defer stopWrites()
		for _, n := range []int{3, 2, 1} {
			via := n%3 + 1 // the member that the previous round has replaced
			t.Kill(n)
			requireQuorum(t, via)
			t.Wipe(n)
			register(t, n, via)
			t.Start(n)
			await(t, n, via)
		}
		t.Kill(3)
		requireQuorum(t, 1)
		t.Start(3)
	}
}

func requireQuorum(t *runner.Trial, via int) {
	t.Retry("put with one member down", via, func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Put(ctx, string(runner.Losable), "")
		return err
	})
}

func asVoter(t *runner.Trial, n, via int) {
	t.Remove(n, via)
	t.Add(n, via, false)
}

func asLearner(t *runner.Trial, n, via int) {
	t.Remove(n, via)
	t.Add(n, via, true)
}

func asBefore(t *runner.Trial, n, _ int) { t.Set("initial-cluster-state", "existing", n) }

func untilEtcdctl(check string) replacementStep {
	return func(t *runner.Trial, n, _ int) {
		t.Retry("endpoint "+check, n, func(context.Context, *clientv3.Client) error {
			return t.Try(func() { t.Command(t.Bin.Etcdctl, "endpoint", check, "--endpoints", t.ClientURL(n)) })
		})
	}
}

// untilListed polls the member list itself, because starting etcdctl for each poll could outlast a promotion.
func untilListed(t *runner.Trial, _, via int) {
	t.Retry("member list", via, func(ctx context.Context, c *clientv3.Client) error {
		for {
			list, err := c.MemberList(ctx)
			if err != nil {
				return err
			}
			started := true
			for _, m := range list.Members {
				started = started && m.Name != "" // etcdctl's rule
			}
			if started {
				return nil
			}
		}
	})
}

func untilPromoted(t *runner.Trial, n, via int) {
	untilEtcdctl("status")(t, n, via)
	t.Promote(n, via)
}

func untilProbe(path string) replacementStep {
	return func(t *runner.Trial, n, _ int) {
		t.Retry(path, n, func(ctx context.Context, _ *clientv3.Client) error {
			request, err := http.NewRequestWithContext(ctx, http.MethodGet, t.ClientURL(n)+path, nil)
			if err != nil {
				return err
			}
			response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request)
			if err != nil {
				return err
			}
			defer response.Body.Close()
			if response.StatusCode != http.StatusOK {
				return errors.New(response.Status)
			}
			return nil
		})
	}
}

const (
	writePause   = 20 * time.Millisecond
	writeTimeout = time.Second
)

// keepWriting writes new keys through these members until stop is called. Each acknowledged key must survive.
func keepWriting(t *runner.Trial, ns ...int) (stop func()) {
	client, err := t.Connect(t.Context, ns...)
	t.Must("connect the writer", err)
	ctx, cancel := context.WithCancel(t.Context)
	ledger := t.Member(ns[0]).Ledger
	var writer sync.WaitGroup
	writer.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			key := fmt.Sprint(runner.Kept, "during/", i)
			call, cancel := context.WithTimeout(ctx, writeTimeout)
			if _, err := client.Put(call, key, runner.Value(key)); err == nil {
				ledger.Record(key, runner.Value(key))
			}
			cancel()
			time.Sleep(writePause)
		}
	})
	return func() {
		cancel()
		writer.Wait()
		client.Close()
	}
}

package torture

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
)

// replaced is the kind of event that churn causes.
const replaced = "replace"

// churnTimeout bounds the replacement of a member. The other members may have slow and cut links meanwhile, but serve.
const churnTimeout = time.Minute

// churnArgs allow membership changes while other members are down, which an operator would not want.
func churnArgs(c Config) []string {
	if !c.has(Churn) && !c.has(Rebuild) {
		return nil
	}
	return []string{"--strict-reconfig-check=false"}
}

// replace removes a member from the cluster, deletes its data and adds it again: with the same name and address,
// another id and no data. Half of the time it joins as a learner and is promoted. replace finishes even if the round
// ends meanwhile: a cluster that is one member short would not survive the next kill.
func (n *nemesis) replace(context.Context) error {
	victim, learner := n.anyMember(), n.random.IntN(2) == 0
	others := n.without(victim)
	return n.replaceMember(victim, others[n.random.IntN(len(others))], learner)
}

// replaceMember replaces a member through requests to another one.
func (n *nemesis) replaceMember(victim, asked int, learner bool) error {
	m := n.cluster.Members[victim]
	ctx, cancel := context.WithTimeout(context.Background(), churnTimeout)
	defer cancel()
	detail := "as a voter"
	if learner {
		detail = "as a learner, then promoted"
	}
	defer n.journal.begin(replaced, detail, m.Name)()
	c := &changer{client: n.clients.admin(asked), url: m.PeerURL}
	if err := c.remove(ctx); err != nil {
		return err
	}
	if err := n.killIfRunning(victim); err != nil {
		return err
	}
	if err := m.Wipe(); err != nil {
		return err
	}
	if n.ca != nil { // as a new machine gets certificates of its own
		if err := n.ca.Write(m.Dir, m.Host(), true); err != nil {
			return err
		}
	}
	if err := c.add(ctx, learner); err != nil {
		return err
	}
	m.SetExtra("--initial-cluster-state=existing")
	if err := n.start(victim); err != nil {
		return err
	}
	if err := n.awaitJoin(ctx, victim); err != nil || !learner {
		return err
	}
	return c.promote(ctx)
}

// awaitJoin waits until a new member has stored its identity. Until then, the member exits by design if no peer responds
// for some seconds; a cut link can cause that, so awaitJoin starts the member again. The member may still be catching up
// when the next action begins.
func (n *nemesis) awaitJoin(ctx context.Context, member int) error {
	m := n.cluster.Members[member]
	for ctx.Err() == nil {
		poll, cancel := context.WithTimeout(ctx, 20*time.Millisecond)
		notReady := m.WaitReady(poll) // other servers have no superblock
		cancel()
		if _, err := os.Stat(filepath.Join(m.WALDir(), "super")); err == nil || notReady == nil {
			return nil
		}
		if m.Running() {
			continue
		}
		if m.ExitCode() != exitConfig || !strings.Contains(m.LogTail(1), "if no cluster is running yet") {
			return n.allAlive()
		}
		if err := n.start(member); err != nil {
			return err
		}
	}
	return &verdictError{NotBack, fmt.Errorf("%s did not join within %v\n%s", m.Name, churnTimeout, m.LogTail(30))}
}

// killIfRunning kills a member that may also end by itself at this moment, since it was removed.
func (g *rig) killIfRunning(member int) error {
	g.network.Down(member)
	m := g.cluster.Members[member]
	if err := m.Kill(); err != nil && m.Running() {
		return err
	}
	return nil
}

// changer adds, promotes and removes the member at one address, through a client of another member. A request without
// an answer may have been carried out, so it reads the member list before it repeats one.
type changer struct {
	client *clientv3.Client
	url    string
}

// until reads the address's row of the member list, nil if there is none, and calls act, again and again, until the row
// is as wanted.
func (c *changer) until(ctx context.Context, what string, wanted func(*etcdserverpb.Member) bool, act func(context.Context, *etcdserverpb.Member) error) error {
	var last error
	for ctx.Err() == nil {
		row, err := c.row(ctx)
		if err == nil && wanted(row) {
			return nil
		}
		if err == nil {
			one, cancel := context.WithTimeout(ctx, requestTimeout)
			err = act(one, row)
			cancel()
		}
		if err != nil {
			last = err
			ctxtime.Sleep(ctx, 100*time.Millisecond)
		}
	}
	return &verdictError{NotBack, fmt.Errorf("%s of the member at %s did not succeed within %v: %w", what, c.url, churnTimeout, last)}
}

func (c *changer) row(ctx context.Context) (*etcdserverpb.Member, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	list, err := c.client.MemberList(ctx)
	if err != nil {
		return nil, err
	}
	for _, m := range list.Members {
		if slices.Contains(m.PeerURLs, c.url) {
			return m, nil
		}
	}
	return nil, nil
}

func (c *changer) remove(ctx context.Context) error {
	return c.until(ctx, "the removal", func(m *etcdserverpb.Member) bool { return m == nil },
		func(ctx context.Context, m *etcdserverpb.Member) error {
			_, err := c.client.MemberRemove(ctx, m.ID)
			return err
		})
}

func (c *changer) add(ctx context.Context, learner bool) error {
	return c.until(ctx, "the addition", func(m *etcdserverpb.Member) bool { return m != nil },
		func(ctx context.Context, _ *etcdserverpb.Member) (err error) {
			if learner {
				_, err = c.client.MemberAddAsLearner(ctx, []string{c.url})
			} else {
				_, err = c.client.MemberAdd(ctx, []string{c.url})
			}
			return err
		})
}

// promote repeats the request until the learner has caught up and is promoted.
func (c *changer) promote(ctx context.Context) error {
	return c.until(ctx, "the promotion", func(m *etcdserverpb.Member) bool { return m != nil && !m.IsLearner },
		func(ctx context.Context, m *etcdserverpb.Member) error {
			if m == nil {
				return fmt.Errorf("no member at %s", c.url)
			}
			_, err := c.client.MemberPromote(ctx, m.ID)
			return err
		})
}

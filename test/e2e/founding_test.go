package e2e

import (
	"os"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// expectStatus waits until holdfast status says the text about a member.
func (o drill) expectStatus(m *proc.Member, text string) {
	o.t.Helper()
	poll.Until(o.t, text+" in the status of "+m.Name, func() bool {
		out, _ := holdfast(o.t, "status", "--endpoints", m.ClientURL) // fails while the member waits
		return strings.Contains(out, text)
	})
}

// listOf returns the flag that lists these members.
func listOf(members ...*proc.Member) string {
	var list []string
	for _, m := range members {
		list = append(list, m.Name+"="+m.PeerURL)
	}
	return "--initial-cluster=" + strings.Join(list, ",")
}

func TestFoundersFollowAShorterList(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		remaining int
		args      []string
	}{
		"two remain":    {2, nil},
		"one remains":   {1, nil},
		"WAL directory": {2, []string{"--wal-dir=wal"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := drill{t}
			c := must(proc.New(proc.Options{Binary: serverBinary, Dir: t.TempDir(), Members: 3, Args: tt.args}))(t)
			t.Cleanup(func() { o.do(c.KillAll()) })
			first, absent := c.Members[0], c.Members[2]
			o.do(first.Start(), c.Members[1].Start())
			missing := "waiting for " + absent.Name + "=" + absent.PeerURL
			o.expectLogged(first, missing)
			o.expectStatus(first, missing)
			o.do(c.Members[1].Kill())

			remaining := c.Members[:tt.remaining]
			for _, m := range remaining[1:] {
				o.do(m.Start(listOf(remaining...))) // beside a founder that still has the longer list
			}
			o.do(first.Kill(), first.Start(listOf(remaining...)))
			o.put(first, "founded")
			o.do(first.Stop(poll.Limit), first.Start()) // the list no longer matters
			o.expect(first, "founded")
		})
	}
}

// unstarted returns a cluster of three whose members haven't started.
func (o drill) unstarted() *proc.Cluster {
	c := must(proc.New(proc.Options{Binary: serverBinary, Dir: o.t.TempDir(), Members: 3}))(o.t)
	o.t.Cleanup(func() { o.do(c.KillAll()) })
	return c
}

func TestBootstrapExpectServesBeforeTheLastFounder(t *testing.T) {
	t.Parallel()
	o := drill{t}
	c := o.unstarted()
	first, second := c.Members[0], c.Members[1]
	o.do(first.Start())
	o.expectStatus(first, "--bootstrap-expect")
	o.do(first.Kill(), first.Start("--bootstrap-expect=1"))
	o.expectLogged(first, "use a number from 2, a majority, to 3")
	poll.Until(t, "the exit of "+first.Name, func() bool { return !first.Running() })
	o.do(first.Start("--bootstrap-expect=2"), second.Start("--bootstrap-expect=2"))
	o.put(second, "founded")
	o.do(c.Members[2].Start())
	o.expect(c.Members[2], "founded")
}

func TestFoundersNameTheDifferingSetting(t *testing.T) {
	t.Parallel()
	for setting, mistake := range map[string]func(*proc.Cluster) string{
		"--initial-cluster":       func(c *proc.Cluster) string { return listOf(c.Members[1:]...) },
		"--initial-cluster-token": func(*proc.Cluster) string { return "--initial-cluster-token=mistyped" },
		"--initial-cluster-state": func(*proc.Cluster) string { return "--initial-cluster-state=existing" },
	} {
		t.Run(setting, func(t *testing.T) {
			t.Parallel()
			o := drill{t}
			c := o.unstarted()
			first, mistaken := c.Members[0], c.Members[2]
			o.do(first.Start(), c.Members[1].Start())
			o.expectStatus(first, "waiting for "+mistaken.Name)
			o.do(mistaken.Start(mistake(c)))
			o.expectLogged(first, setting+" differs on "+mistaken.Name)
			o.expectLogged(mistaken, setting+" differs on ")
			if setting == "--initial-cluster-state" { // the founder learns this difference only from the requests to join
				o.expectStatus(first, setting+" differs on "+mistaken.Name)
			}
			said, _ := holdfast(t, "status", "--endpoints", first.ClientURL+","+mistaken.ClientURL) // fails while the members wait
			for _, m := range c.Members {
				said += string(must(m.Log())(t))
			}
			if strings.Contains(said, "holdfast recover") || strings.Contains(said, "holdfast salvage") {
				t.Errorf("no disk has data, but the advice is:\n%s", said)
			}
			o.do(mistaken.Kill(), mistaken.Start())
			o.put(mistaken, "founded")
		})
	}
}

// grow adds members to a cluster, and waits until they serve.
func (o drill) grow(c *proc.Cluster, size int) {
	o.t.Helper()
	cli := connect(o.t, c.Members[0].ClientURL)
	for len(c.Members) < size {
		m := must(c.Join())(o.t)
		poll.Until(o.t, "the addition of "+m.Name, func() bool {
			_, err := cli.MemberAdd(patient(o.t), []string{m.PeerURL}) // refused until the members have been connected for a while
			return err == nil
		})
		o.do(m.Restart(patient(o.t)))
	}
	catchUp(o.t, c.Members...)
}

// The first member of a grown cluster lists only itself, and learns of the cluster from the peers that dial it.
func TestEmptiedFirstMemberRejoins(t *testing.T) {
	t.Parallel()
	o, c := drill{t}, startCluster(t, 1)
	first := c.Members[0]
	o.put(first, "real")
	o.grow(c, 3)
	o.do(first.Kill(), first.Wipe(), first.Start())
	o.expect(first, "real")
}

// The copy makes its member the only voter, and the settings list no peer.
func TestFirstMemberOnOldCopyRejoins(t *testing.T) {
	t.Parallel()
	o, c := drill{t}, startCluster(t, 1)
	first := c.Members[0]
	o.put(first, "old")
	o.do(first.Stop(poll.Limit))
	o.do(os.CopyFS(first.DataDir+".volume", os.DirFS(first.DataDir)))
	o.do(first.Restart(patient(t)))
	o.grow(c, 3)
	o.put(first, "new")
	o.do(first.Stop(poll.Limit))
	o.remount(first)
	o.expect(first, "new")
	o.expectLogged(first, "has committed entry")
}

func TestEmptiedFirstMemberOfTwoWaitsForRecover(t *testing.T) {
	t.Parallel()
	o, c := drill{t}, startCluster(t, 1)
	o.put(c.Members[0], "real")
	o.grow(c, 2)
	first, second := c.Members[0], c.Members[1]
	o.put(second, "on both disks")
	o.do(first.Kill(), first.Wipe(), first.Start())
	o.expectLogged(first, "holdfast recover")
	o.expectStatus(first, "holdfast recover")
	o.do(c.KillAll())
	o.run("recover", second.DataDir)
	o.do(second.Restart(patient(t)), first.Start())
	o.expect(first, "on both disks")
}

func TestMovedFilesCompleteAQuorum(t *testing.T) {
	t.Parallel()
	o, c := drill{t}, startCluster(t, 3)
	moved := c.Members[2]
	catchUp(t, c.Members...)
	o.do(c.Members[0].Kill())
	o.put(moved, "before")
	o.do(moved.Stop(poll.Limit))
	o.do(os.CopyFS(moved.DataDir+".volume", os.DirFS(moved.DataDir)))
	o.remount(moved)
	o.expect(moved, "before")
	o.put(moved, "after")
}

// A member advertises its future URL while it runs at the old URL. A copy at the new URL lacks the later writes.
func TestCopyAtAdvertisedURLDoesNotCount(t *testing.T) {
	t.Parallel()
	o, c := drill{t}, startCluster(t, 3)
	behind, original := c.Members[1], c.Members[2]
	copied := must(c.Join())(t)
	moved := []string{"--name=" + original.Name, "--initial-advertise-peer-urls=" + copied.PeerURL}
	o.do(original.Stop(poll.Limit), original.Restart(patient(t), moved...))
	catchUp(t, c.Members[:3]...)
	cli := connect(t, original.ClientURL)
	id := must(cli.Status(patient(t), original.ClientURL))(t).Header.MemberId
	must(cli.MemberUpdate(patient(t), id, []string{copied.PeerURL}))(t)
	catchUp(t, c.Members[:3]...)
	o.do(behind.Stop(poll.Limit))
	o.put(original, "copied")
	o.do(original.Pause())
	copyDir(t, original.DataDir, copied.DataDir)
	o.do(original.Resume())
	o.put(original, "acknowledged")
	o.do(c.KillAll(), behind.Start(), copied.Start(moved...))
	o.expectLogged(copied, "--vouch-peer-url")
}

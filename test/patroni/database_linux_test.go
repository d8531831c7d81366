package patroni

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"
)

// database is a Patroni cluster under a writer. Its fields say what PostgreSQL should report.
type database struct {
	t                *testing.T
	store            *store
	writer           *writer
	primary, replica *node
	timeline         int
	workMem          int // in kB; the setting that verify changes
}

func startDatabase(t *testing.T, h home, s *store, settings string) *database {
	d := &database{t: t, store: s, timeline: 1, workMem: 100}
	d.primary = newNode(t, h, "pg1", settings)
	d.replica = newNode(t, h, "pg2", settings)
	d.primary.start()
	eventually(t, func() error { return d.primary.call("GET", "/primary", "") })
	must(d.primary.query("CREATE TABLE written (id uuid)"))(t)
	d.replica.start()
	d.awaitReplica()
	d.writer = startWriter(t, d.primary, d.replica)
	return d
}

// awaitReplica waits until the replica is synchronous, and Patroni has recorded that. Only then can the replica take over.
func (d *database) awaitReplica() {
	d.t.Helper()
	d.primary.await("SELECT sync_state FROM pg_stat_replication WHERE application_name = '"+d.replica.name+"'", "sync")
	eventually(d.t, func() error { return d.replica.call("GET", "/synchronous", "") })
}

// verify checks that both Patroni processes work with the store, and that PostgreSQL was undisturbed.
func (d *database) verify(step string) {
	d.t.Helper()
	for _, n := range []*node{d.primary, d.replica} {
		lease := d.store.awaitRenewal(n.name)
		if n.lease != 0 && lease != n.lease {
			d.t.Fatalf("%s: %s has lost its lease %x, and has the lease %x", step, n.name, n.lease, lease)
		}
		n.lease = lease
	}
	d.workMem++
	d.configure(fmt.Sprintf(`{"postgresql": {"parameters": {"work_mem": %d}}}`, d.workMem))
	for _, n := range []*node{d.primary, d.replica} {
		n.await("SELECT setting FROM pg_settings WHERE name = 'work_mem'", strconv.Itoa(d.workMem))
	}
	d.checkUndisturbed(step)
}

// configure changes the dynamic configuration. The replica writes the change to the store, and both nodes' watches deliver it.
func (d *database) configure(patch string) {
	d.t.Helper()
	eventually(d.t, func() error { return d.replica.call("PATCH", "/config", patch) })
}

// checkUndisturbed checks that the primary has kept its role, and every acknowledged row.
func (d *database) checkUndisturbed(step string) {
	d.t.Helper()
	before := len(d.writer.rows())
	eventually(d.t, func() error {
		if len(d.writer.rows()) == before {
			return errors.New(step + ": the writer makes no progress")
		}
		return nil
	})
	failures := d.writer.takeFailures(d.primary)
	if len(failures) > 0 {
		d.t.Fatalf("%s: the writer had %d errors on the primary; the first: %v", step, len(failures), failures[0])
	}
	timeline := must(d.primary.query(timelineQuery))(d.t)
	if !slices.Equal(timeline, []string{strconv.Itoa(d.timeline)}) {
		d.t.Fatalf("%s: %s has the timeline %q, want %d", step, d.primary.name, timeline, d.timeline)
	}
	check(d.t, d.writer.checkSinglePrimary())
	acknowledged := d.writer.rows()
	stored := must(d.primary.query(`SELECT id FROM written ORDER BY id`))(d.t)
	for _, id := range acknowledged {
		if _, found := slices.BinarySearch(stored, id); !found {
			d.t.Fatalf("%s: %s lacks the acknowledged row %s", step, d.primary.name, id)
		}
	}
	d.t.Logf("%s %s: %s is the primary on timeline %d, with all %d acknowledged rows",
		time.Now().Format(time.TimeOnly), step, d.primary.name, d.timeline, len(acknowledged))
}

// failOver kills the primary, waits for the replica's promotion, and starts the killed node as the new replica.
func (d *database) failOver() {
	d.t.Helper()
	d.primary.kill()
	killed := time.Now()
	d.awaitPromotion()
	d.t.Logf("the replica was promoted %v after the kill", time.Since(killed).Round(time.Second))
	d.replica.start()
	d.awaitReplica()
}

// switchOver asks Patroni to exchange the roles.
func (d *database) switchOver() {
	d.t.Helper()
	// Patroni reports a slow switchover as an error, so only PostgreSQL's state counts.
	err := d.primary.call("POST", "/switchover", fmt.Sprintf(`{"leader": %q, "candidate": %q}`, d.primary.name, d.replica.name))
	if err != nil {
		d.t.Log(err)
	}
	d.awaitPromotion()
	d.awaitReplica()
}

func (d *database) awaitPromotion() {
	d.t.Helper()
	d.primary, d.replica = d.replica, d.primary
	d.timeline++
	d.primary.await(timelineQuery, strconv.Itoa(d.timeline))
	d.writer.takeFailures(d.primary) // from the time before the promotion
}

package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

// sourceHelp describes saveNewest in the help of its commands.
const sourceHelp = `The data comes from the first of --endpoints for which a quorum confirms that it has every
acknowledged write. Without a quorum, the command saves the data of the member with the highest
revision, replaces or removes no file, and exits with 69.`

// source describes an endpoint from which a snapshot can be taken.
type source struct {
	endpoint   string
	history    conn.History
	revision   int64 // a snapshot must reach at least this revision
	fromMemory bool  // the member's data directory was removed
	current    bool  // the member has applied every acknowledged write
}

// savedSnapshot describes a saved file, and the other endpoints whose data the file may lack.
type savedSnapshot struct {
	source
	exported
	file    string          // differs from the requested path if that has a file that must stay
	foreign []string        // endpoints of another cluster or lineage
	newer   []newerEndpoint // endpoints of the same history, which sent no snapshot
	// namesFolder is set if keys begin with the path and a slash, and saveOptions.checkName is set.
	namesFolder bool
}

type newerEndpoint struct {
	Endpoint string `json:"endpoint"`
	Revision int64  `json:"revision"`
}

type saveOptions struct {
	replace   bool // a regular file at the path
	rescue    bool // wait only briefly for a quorum
	checkName bool // find out whether the user may have meant a prefix
}

// saveNewest saves the newest data that the endpoints can send. It chooses the source for export, snapshot save and
// backup.
func saveNewest(ctx context.Context, f *conn.Flags, config clientv3.Config, path string, o saveOptions) (savedSnapshot, error) {
	if info, err := os.Stat(path); err == nil && (!o.replace || !info.Mode().IsRegular()) {
		return savedSnapshot{}, fmt.Errorf("%s already exists", path)
	}
	s := startSurvey(ctx, f, config, o.rescue)
	defer s.close()
	var failed *candidate
	for {
		s.await(o.rescue && failed == nil)
		c := choose(s.usable())
		// A failed transfer is no reason to settle for older data, or for the unconfirmed data of another history.
		if c == nil || failed != nil && !c.current && !c.reaches(failed.source) {
			return savedSnapshot{}, s.failure()
		}
		confirmed := c.current
		got, err := c.export(path+partSuffix, f.Timeout)
		if err == nil && confirmed && !c.current && s.awaitCurrent(o.rescue) {
			continue // another endpoint may send the confirmed data
		}
		if err == nil {
			saved := s.describe(c, got)
			err = saved.publish(path)
			saved.namesFolder = o.checkName && hasKeys(c.session, path+"/")
			return saved, err
		}
		if errors.As(err, new(*fs.PathError)) { // no other source would help
			return savedSnapshot{}, err
		}
		c.err = c.session.Explain(err)
		failed = cmp.Or(failed, c)
	}
}

// exportAttempts bounds the requests for a snapshot with the confirmed revision.
const exportAttempts = 3

// export saves the candidate's snapshot. A proxy can send that request to a member that lags behind the confirmed
// revision. If every attempt lags, the last snapshot is only a rescue.
func (c *candidate) export(part string, timeout time.Duration) (got exported, err error) {
	var revision int64
	for range exportAttempts {
		got, err = export(c.session.Context, c.session.Client, part, timeout)
		if err != nil || !c.current {
			return got, err
		}
		if revision = revisionOf(part); revision == 0 || revision >= c.revision {
			return got, nil
		}
	}
	c.revision, c.current = revision, false
	return got, nil
}

// hintTimeout bounds a read that only serves a hint, so that a hung member doesn't cost the command's whole timeout.
const hintTimeout = 5 * time.Second

// hasKeys reports whether a member has keys with a prefix. It needs no quorum, and returns false after an error.
func hasKeys(session *conn.Session, prefix string) bool {
	ctx, cancel := context.WithTimeout(session.Context, hintTimeout)
	defer cancel()
	resp, err := session.Client.Get(ctx, prefix, clientv3.WithPrefix(), clientv3.WithCountOnly(), clientv3.WithSerializable())
	return err == nil && resp.Count > 0
}

// publish gives the received file its name. A snapshot that may lack writes replaces no file. Its name then has the
// revision, so that the runs of a long outage don't fill the disk.
func (s *savedSnapshot) publish(path string) error {
	s.file = path
	doubt := s.doubt()
	if doubt != nil && !isMissing(path) {
		s.file = fmt.Sprintf("%s.rescue-%d", path, s.revision)
		if !isMissing(s.file) {
			return errors.Join(doubt, fmt.Errorf("%s and %s already exist, so no file was saved", path, s.file), os.Remove(path+partSuffix))
		}
	}
	return renamePart(path+partSuffix, s.file)
}

// choose returns the first candidate that is current, or else the highest revision within the history of the first
// candidate, or nil.
func choose(candidates []*candidate) (best *candidate) {
	var history conn.History // a member that is catching up has yet to learn its lineage
	for _, c := range candidates {
		if c.current {
			return c
		}
		if history.ForeignTo(c.history) {
			continue
		}
		history = conn.History{Cluster: c.history.Cluster, Lineage: cmp.Or(history.Lineage, c.history.Lineage)}
		if best == nil || c.revision > best.revision {
			best = c
		}
	}
	return best
}

// reaches reports whether s has at least the data of other.
func (s source) reaches(other source) bool {
	return !s.history.ForeignTo(other.history) && s.revision >= other.revision
}

// failure returns the endpoints' errors. A refusal of the user, which all members repeat, appears once. It comes first
// and so decides the exit code, because repeating the command won't help.
func (s *survey) failure() error {
	var refusal error
	var others []error
	for _, c := range s.candidates {
		err := c.err
		if errors.Is(err, context.DeadlineExceeded) {
			err = fmt.Errorf("received nothing from %s for %v: %w", c.endpoint, s.timeout, err)
		} else if err != nil && len(s.candidates) > 1 {
			err = fmt.Errorf("%s: %w", c.endpoint, err)
		}
		if cli.ExitCode(err) == cli.ExitNo {
			refusal = cmp.Or(refusal, err)
		} else {
			others = append(others, err)
		}
	}
	return errors.Join(refusal, errors.Join(others...))
}

// describe ends the survey, and compares the chosen candidate with the others.
func (s *survey) describe(chosen *candidate, got exported) savedSnapshot {
	s.finish()
	saved := savedSnapshot{source: chosen.source, exported: got}
	saved.history.Lineage = cmp.Or(lineageID(got.lineage), saved.history.Lineage)
	for _, c := range s.candidates {
		switch other := c.known(); {
		case c == chosen:
		case saved.history.ForeignTo(other.history):
			saved.foreign = append(saved.foreign, c.endpoint)
		case !saved.current && other.revision > saved.revision:
			saved.newer = append(saved.newer, newerEndpoint{c.endpoint, other.revision})
		}
	}
	return saved
}

// doubt returns an error if the snapshot may lack acknowledged writes. export, snapshot save and backup exit with it.
func (s *savedSnapshot) doubt() (err error) {
	if !s.current {
		err = cli.ExitWith(cli.ExitUnavailable, fmt.Errorf("no quorum confirmed that %s, at revision %d, has every acknowledged write: "+
			"if other members are running, add them to --endpoints and repeat", s.endpoint, s.revision))
	}
	if len(s.foreign) > 0 {
		err = errors.Join(err, fmt.Errorf("the endpoints belong to different histories: the snapshot is of %s, and may lack the writes at %s; run holdfast status, and back up each side; "+
			"if a member doesn't serve clients, stop it, and save its data with holdfast salvage DIR FILE",
			s.history.Describe(), strings.Join(s.foreign, ", ")))
	}
	for _, n := range s.newer {
		err = errors.Join(err, fmt.Errorf("%s has newer data, at revision %d, but sent no snapshot: don't restore this file; keep that member's data, and run holdfast status",
			n.Endpoint, n.Revision))
	}
	return err
}

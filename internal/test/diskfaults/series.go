package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// series is a cluster of three whose member gets one fault after the other, each on the data that it had when it ended.
// That works for etcd. Members of Holdfast remember how far the others had come, and would take the data that was put
// back for an old copy, which it is; so a series of Holdfast has one fault.
type series struct {
	server *server
	where  where
	// killed: the process was killed, after two seconds without writes; else it is asked to end.
	killed bool
	faults []fault

	cluster *proc.Cluster
	victim  *proc.Member   // a follower
	others  []*proc.Member // the leader first
	keys    keys
	saved   string // what the victim had on its disk
}

// where says which part of the disk a fault is in.
type where string

const (
	last     where = "last segment"   // of the log
	middle   where = "middle segment" // of three
	whole    where = "whole disk"
	super    where = "superblock"
	snapshot where = "snapshots" // there are two, and the log from the older one on
	twoDisks where = "two disks" // see pair
	noQuorum where = "no quorum" // see quorumFault
)

const (
	idle = 2 * time.Second
	// patience is for what takes a moment on an idle machine.
	patience = 2 * time.Minute
)

// run tries each fault, and gives report what became of the member.
func (s *series) run(ctx context.Context, dir string, report func(result)) (err error) {
	if err := s.prepare(ctx, dir); err != nil {
		return errors.Join(err, s.close())
	}
	defer func() { err = errors.Join(err, s.close()) }()
	for i, f := range s.faults {
		if i > 0 {
			if err := s.putBack(ctx); err != nil {
				return err
			}
		}
		if err := s.harm(f); err != nil {
			return fmt.Errorf("%s, %s: %w", f.Name, s.where, err)
		}
		r, err := s.judge(ctx)
		if err != nil {
			return err
		}
		t := s.trial(f)
		r.Server, r.Where, r.Fault, r.Killed = t.Server, t.Where, t.Fault, t.Killed
		report(r)
	}
	return nil
}

// trial is the result of a fault before there is one.
func (s *series) trial(f fault) result {
	return result{Server: s.server.Name, Where: s.where, Fault: f.Name, Killed: s.killed}
}

func (s *series) close() error {
	if s.cluster == nil {
		return nil
	}
	return s.cluster.KillAll()
}

// prepare starts a cluster, writes and ends one member.
func (s *series) prepare(ctx context.Context, dir string) (err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if s.cluster, err = proc.Start(ctx, proc.Options{Binary: s.server.binary, Members: 3, Dir: dir, Args: s.server.args}); err != nil {
		return err
	}
	if err := s.chooseVictim(ctx); err != nil {
		return err
	}
	if err := s.write(ctx); err != nil {
		return err
	}
	if s.killed {
		time.Sleep(idle)
		err = s.victim.Kill()
	} else {
		err = s.victim.Stop(20 * time.Second)
	}
	if err == nil && len(s.faults) > 1 {
		s.saved = filepath.Join(dir, "saved")
		err = os.CopyFS(s.saved, os.DirFS(s.victim.DataDir))
	}
	return errors.Join(err, s.keys.write(ctx, s.others, 5))
}

// write writes three groups of keys, and between them what makes the second lie where the fault will be.
func (s *series) write(ctx context.Context) error {
	for group := range 3 {
		if group > 0 {
			if err := s.fill(ctx); err != nil {
				return err
			}
		}
		if err := s.keys.write(ctx, s.cluster.Members, groupKeys); err != nil {
			return err
		}
	}
	return nil
}

// fill fills a segment, or writes until there is one more snapshot.
func (s *series) fill(ctx context.Context) error {
	switch s.where {
	case middle:
		return fill(ctx, s.cluster.Members, s.server.segmentBytes)
	case snapshot:
		before, err := snapshots(s.victim.DataDir)
		for now := before; err == nil && len(now) == len(before); now, err = snapshots(s.victim.DataDir) {
			if err = fill(ctx, s.cluster.Members, 8<<20); err != nil {
				return err
			}
		}
		return err
	}
	return nil
}

func (s *series) harm(f fault) (err error) {
	at := site{server: s.server, dataDir: s.victim.DataDir}
	if s.where == last || s.where == middle {
		if at.place, err = s.server.locate(at.dataDir, keyName(groupKeys*3/2)); err != nil {
			return err
		}
		if at.last != (s.where == last) {
			return fmt.Errorf("the key is in another segment: %s", at.file)
		}
	}
	return f.harm(at)
}

// putBack gives the victim the data that it had when it ended.
func (s *series) putBack(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if s.victim.Running() {
		if err := s.victim.Kill(); err != nil {
			return err
		}
	}
	if err := s.victim.Wipe(); err != nil {
		return err
	}
	if err := os.CopyFS(s.victim.DataDir, os.DirFS(s.saved)); err != nil {
		return err
	}
	if s.others[1].Running() {
		return nil
	}
	return s.others[1].Restart(ctx)
}

func (s *series) chooseVictim(ctx context.Context) error {
	for _, m := range s.cluster.Members {
		leads, err := leads(ctx, m)
		switch {
		case err != nil:
			return err
		case leads:
			s.others = append([]*proc.Member{m}, s.others...)
		case s.victim == nil:
			s.victim = m
		default:
			s.others = append(s.others, m)
		}
	}
	if s.victim == nil || len(s.others) != 2 {
		return errors.New("the members disagree on the leader")
	}
	return nil
}

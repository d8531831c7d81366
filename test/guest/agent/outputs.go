//go:build linux

package agent

import (
	"crypto/tls"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const holdfast = programs + Holdfast + " "

// output is a command that has written to a directory.
type output struct {
	name  string
	dir   string
	files map[string]string // as the command left them
	// resume is called after a cut, and requires that the member's user can continue. It may be nil.
	resume func(finished bool)
}

// session runs commands as root on a recorded volume, and notes their outputs.
type session struct {
	*trial
	recorder recorder
	outputs  []*output
	acks     []ack // the contents of the backup
}

// outputs cuts the power just after each command has reported success. The command's directory must be as the command
// left it. The commands that replace a member's files are also interrupted.
func outputs(t *trial, fs string) {
	s := &session{trial: t}
	r := t.record([]string{fs}, func(r recorder) {
		s.recorder = r
		s.certificates()
		backup := s.backups()
		s.recoveries(backup)
	})
	var cuts []cut
	byName := map[string]*output{}
	for _, o := range s.outputs {
		byName[o.name] = o
		cuts = append(cuts, cut{subject: o.name, index: t.find(r, o.mark("done"))[0]})
		if o.resume != nil {
			cuts = append(cuts, t.during(r, o.name+interrupted, 2, o.mark("start"), o.mark("done"))...)
		}
	}
	t.cutPower(r, cuts, func(c cut) {
		name, early := strings.CutSuffix(c.subject, interrupted)
		o := byName[name]
		if !early {
			changed := differences(o.files, t.list(o.dir))
			t.require(len(changed) == 0, "after exit code 0: %s", tail(strings.Join(changed, "; ")))
		}
		if o.resume != nil {
			o.resume(!early)
		}
	})
	t.result.Note = fmt.Sprint(len(s.outputs), " commands")
}

const interrupted = ", interrupted"

func (o *output) mark(event string) string {
	return event + ":" + strings.ReplaceAll(o.name, " ", "_") + ":"
}

// directory creates a directory of the member's user on the volume.
func (s *session) directory(name string) string {
	dir := filepath.Join(s.recorder.drive[0].dir, name)
	s.must(os.Mkdir(dir, 0o700))
	s.must(os.Chown(dir, memberUser, memberUser))
	return dir
}

func (s *session) command(name, dir, arguments string) *output {
	return s.observe(name, dir, func() { s.run(holdfast + arguments) })
}

func (s *session) observe(name, dir string, perform func()) *output {
	s.progress("running %s", name)
	o := &output{name: name, dir: dir}
	unix.Sync()
	s.must(s.recorder.mark(o.mark("start")))
	perform()
	s.must(s.recorder.mark(o.mark("done")))
	o.files = s.list(dir)
	s.outputs = append(s.outputs, o)
	return o
}

func (s *session) certificates() {
	dir := s.directory("certificates")
	ca := dir + "/new/tls"
	s.command("cert", dir, "cert "+ca)
	s.command("cert --user", dir, "cert "+dir+"/alice --user alice --ca "+ca)
	s.run(fmt.Sprintf("chown -R %d:%[1]d %s", memberUser, dir))
	s.command("cert --revoke", dir, "cert "+ca+" --revoke "+dir+"/alice/client.crt")
	renew := "cert " + ca + " --renew"
	s.command("cert --renew", dir, renew).resume = func(finished bool) {
		if !finished {
			s.repeat(renew)
		}
		for _, name := range []string{"/server", "/peer", "/client"} {
			_, err := tls.LoadX509KeyPair(ca+name+".crt", ca+name+".key")
			s.must(err)
		}
	}
}

// repeat runs a command as the member's user.
func (s *session) repeat(arguments string) {
	_, err := execute(memberUser, holdfast+arguments)
	s.must(err)
}

// backups runs the commands that read a member, and returns the name of a backup that the member's user can read.
func (s *session) backups() string {
	source := s.newMembers("/tmp/source")[0]
	s.cleanup(func() { s.must(os.RemoveAll(source.dir)) })
	l := new(load)
	s.start(source)
	s.must(l.add(source, 10))
	s.acks = l.acks
	dir := s.directory("backups")
	endpoint := " --endpoints " + url(source.port)
	s.command("export", dir, "export "+dir+"/export.db"+endpoint)
	s.must(os.Chown(dir+"/export.db", memberUser, memberUser))
	s.command("backup", dir, "backup "+dir+"/new/daily"+endpoint)
	time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(time.Second))) // a backup's name has only seconds
	s.command("backup --keep", dir, "backup --keep 1 "+dir+"/new/daily"+endpoint)
	s.observe("backup --follow", dir, func() {
		follower := s.background(root, holdfast+"backup --follow "+dir+"/other/archive"+endpoint)
		s.await("the archive's first base", func() error {
			_, err := execute(root, holdfast+"archive export "+dir+"/other/archive /tmp/source/probe.db")
			return err
		})
		s.must(l.add(source, 5))
		s.require(s.stop(follower, syscall.SIGTERM) == 0, "backup --follow failed: %s", follower.said())
	})
	s.command("archive export", dir, "archive export "+dir+"/other/archive "+dir+"/point.db")
	s.command("support", dir, "support --file "+dir+"/support.tar.gz"+endpoint+" -- "+source.identity())
	s.stop(source.process, syscall.SIGTERM)
	s.command("salvage", dir, "salvage "+source.dir+" "+dir+"/saved.db")
	return dir + "/export.db"
}

// recoveries runs the commands that change a data directory. The directory has the backup's keys before and after each.
func (s *session) recoveries(backup string) {
	m := s.newMembers(s.directory("data"))[0]
	serve := func() {
		s.start(m)
		s.verify(s.acks, m)
		s.stop(m.process, syscall.SIGTERM)
	}
	importing := "import " + backup + " " + m.identity()
	s.command("import", m.dir, importing).resume = func(finished bool) {
		if !finished { // a start on an empty directory would create a new cluster
			_ = catch(func() { s.repeat(importing) }) // refuses if the import was complete
		}
		serve()
	}
	for _, arguments := range []string{"restore " + backup + " " + m.identity(), "recover " + m.dir} {
		serve()
		s.command(strings.Fields(arguments)[0], m.dir, arguments).resume = func(finished bool) {
			if !finished && s.attempt(func() { s.start(m) }) != nil {
				s.repeat(arguments)
			}
			serve()
		}
	}
	serve()
	s.command("recover --set-aside", m.dir, "recover --set-aside "+m.dir)
	s.command("set-aside delete", m.dir, "set-aside delete --yes "+m.dir)
}

// list describes every file below a directory: the mode, the owner and the contents.
func (t *trial) list(dir string) map[string]string {
	files := map[string]string{}
	t.must(filepath.Walk(dir, func(name string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		stat := info.Sys().(*syscall.Stat_t)
		files[name] = fmt.Sprintf("%v %d:%d", info.Mode(), stat.Uid, stat.Gid)
		if info.Mode().IsRegular() {
			files[name] += fmt.Sprintf(", %d bytes, CRC %08x", info.Size(), t.checksum(name))
		}
		return nil
	}))
	return files
}

func (t *trial) checksum(name string) uint32 {
	file, err := os.Open(name)
	t.must(err)
	defer file.Close()
	sum := crc32.NewIEEE()
	_, err = io.Copy(sum, file)
	t.must(err)
	return sum.Sum32()
}

// differences describes how a list of files has changed.
func differences(before, after map[string]string) (changes []string) {
	all := maps.Clone(before)
	maps.Copy(all, after)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		switch {
		case after[name] == "":
			changes = append(changes, name+" is missing")
		case before[name] == "" && filepath.Ext(name) == ".open":
			// An archive's deleted journal may return, because readers use the segment that has replaced the journal.
		case before[name] == "":
			changes = append(changes, name+" is back")
		case before[name] != after[name]:
			changes = append(changes, fmt.Sprintf("%s was %s, and is %s", name, before[name], after[name]))
		}
	}
	return changes
}

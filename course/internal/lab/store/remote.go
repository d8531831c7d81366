package store

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/holdfast-db/holdfast/course/engine"
	"github.com/holdfast-db/holdfast/vfs"
)

// Exchange sends a call to a program, and decodes the program's next line into reply. After an error, the program is
// unusable. handouts/store-protocol.md specifies the lines. The field "" has bytes that follow the line.
type Exchange func(call string, fields map[string]any, reply *Reply) error

// Reply is a line of a program: a disk operation, or else the result of the current call.
type Reply struct {
	Seq *uint64 `json:"seq"`

	Disk   string `json:"disk"`
	Name   string `json:"name"`
	To     string `json:"to"`
	File   int    `json:"file"`
	Offset int64  `json:"offset"`
	Size   int64  `json:"size"`
	Data   []byte `json:"data"`
	Raw    bool   `json:"raw"`

	Error    *string `json:"error"`
	Crash    string  `json:"crash"`
	Revision *uint64 `json:"revision"`
	Results  []struct {
		Value []byte  `json:"value"`
		Error *string `json:"error"`
	} `json:"results"`
}

type object = map[string]any

// program is an engine in another process.
type program struct {
	exchange Exchange
	disk     vfs.FS
	files    []vfs.File // by their numbers, from 1
}

// Remote returns a program as an engine. Only a Job may use the result.
func Remote(exchange Exchange) engine.Open {
	return func(disk vfs.FS, random uint64) (engine.Engine, error) {
		p := &program{exchange: exchange, disk: disk}
		return p, programError(p.call("open", object{"random": random}).Error)
	}
}

// remoteError is an error of a program, whose further lines are the error's stack.
type remoteError struct{ message, stack string }

func (e *remoteError) Error() string { return e.message }

func programError(text *string) error {
	switch {
	case text == nil:
		return nil
	case *text == "compacted":
		return engine.ErrCompacted
	case *text == "future":
		return engine.ErrFuture
	}
	message, stack, _ := strings.Cut(*text, "\n")
	return &remoteError{message, stack}
}

// stackOf returns the stack of a program's error, or "".
func stackOf(err error) string {
	if e, ok := errors.AsType[*remoteError](err); ok {
		return shortStack(e.stack)
	}
	return ""
}

// shortStack shortens a stack. It keeps both ends, because languages differ in the order of the frames.
func shortStack(stack string) string {
	const half = 2000
	if len(stack) <= 2*half {
		return stack
	}
	return strings.ToValidUTF8(stack[:half]+"\n…\n"+stack[len(stack)-half:], "")
}

func invalidReply(format string, args ...any) *failure {
	return &failure{verdict: crashed, rule: ruleProgram, reason: "the program's reply is invalid: " + fmt.Sprintf(format, args...)}
}

// call serves the program's disk operations until the call has a result.
func (p *program) call(name string, fields object) *Reply {
	for line, operations := name, 0; ; operations++ {
		limitOperations(operations) // the world doesn't count "size" and "close"
		r := &Reply{}
		if err := p.exchange(line, fields, r); err != nil {
			reason, detail, _ := strings.Cut(err.Error(), "\n")
			reason = strings.Replace(reason, `call "result"`, `call "`+name+`"`, 1) // a skeleton hides the lines within a call
			panic(&failure{verdict: crashed, rule: ruleProgram, reason: reason, detail: detail})
		}
		if r.Crash != "" {
			message, stack, _ := strings.Cut(r.Crash, "\n")
			f := crash(fmt.Sprintf("the call %q", name), message)
			if f.verdict == crashed {
				f.detail = shortStack(stack)
			}
			panic(f)
		}
		if r.Disk == "" {
			return r
		}
		line, fields = "result", object{}
		if err := p.operate(r, fields); err != nil {
			fields = object{"error": errorName(err), "message": err.Error()}
		}
	}
}

func errorName(err error) string {
	switch {
	case errors.Is(err, vfs.ErrNotExist):
		return "ENOENT"
	case errors.Is(err, vfs.ErrExist):
		return "EEXIST"
	case errors.Is(err, vfs.ErrNoSpace):
		return "ENOSPC"
	}
	return "EIO"
}

func (p *program) operate(r *Reply, result object) error {
	opened := func(f vfs.File, err error) error {
		if err == nil {
			p.files = append(p.files, f)
			result["file"] = len(p.files)
		}
		return err
	}
	switch r.Disk {
	case "create":
		return opened(p.disk.Create(r.Name))
	case "open":
		return opened(p.disk.Open(r.Name))
	case "list":
		names, err := p.disk.List(r.Name)
		result["names"] = append([]string{}, names...)
		return err
	case "rename":
		return p.disk.Rename(r.Name, r.To)
	case "remove":
		return p.disk.Remove(r.Name)
	case "mkdir":
		return p.disk.MkdirAll(r.Name)
	case "sync_dir":
		return p.disk.SyncDir(r.Name)
	}
	return p.operateOnFile(r, result)
}

func (p *program) operateOnFile(r *Reply, result object) (err error) {
	file := func() vfs.File {
		if r.File < 1 || r.File > len(p.files) {
			panic(invalidReply(`%q needs a "file" that this engine has opened`, r.Disk))
		}
		return p.files[r.File-1]
	}
	switch r.Disk {
	case "read":
		size, _ := file().Size() // ReadAt reports a closed file
		data := make([]byte, max(0, min(r.Size, size-max(0, r.Offset))))
		if _, err = file().ReadAt(data, r.Offset); errors.Is(err, io.EOF) {
			err = nil
		}
		if r.Raw {
			result["size"], result[""] = len(data), data
		} else {
			result["data"] = data
		}
	case "write":
		_, err = file().WriteAt(r.Data, r.Offset)
	case "size":
		result["size"], err = file().Size()
	case "truncate":
		err = file().Truncate(r.Size)
	case "allocate":
		err = file().Allocate(r.Size)
	case "sync":
		err = file().SyncData()
	case "close":
		err = file().Close()
	default:
		panic(invalidReply("%.40q is no disk operation of the specification", r.Disk))
	}
	return err
}

func (p *program) Commit(writes []engine.Write) error {
	pairs := make([][][2][]byte, len(writes))
	for i, w := range writes {
		for _, c := range w {
			if c.Value == nil && !c.Delete {
				c.Value = []byte{}
			}
			pairs[i] = append(pairs[i], [2][]byte{[]byte(c.Key), c.Value})
		}
	}
	return programError(p.call("commit", object{"writes": pairs}).Error)
}

func (p *program) Compact(revision uint64) error {
	return programError(p.call("compact", object{"revision": revision}).Error)
}

func (p *program) Revision() (uint64, error) {
	r := p.call("revision", nil)
	if r.Error != nil {
		return 0, programError(r.Error)
	} else if r.Revision == nil {
		panic(invalidReply(`the call "revision" needs a number "revision", or an "error"`))
	}
	return *r.Revision, nil
}

func (p *program) Get(key string) ([]byte, bool, error) { return p.GetAt(key, 0) }

func (p *program) GetAt(key string, revision uint64) ([]byte, bool, error) {
	a := p.getAll([]read{{key, revision}})[0]
	return a.value, a.found, a.err
}

// getAll performs many reads in one exchange. After a crash, it repeats the reads singly, to find the read that crashes.
func (p *program) getAll(reads []read) []answer {
	defer func() {
		problem := recover()
		if problem == nil {
			return
		}
		if f, ok := problem.(*failure); ok && f.rule == ruleCrash && len(reads) > 1 {
			for i := range reads {
				p.getAll(reads[i : i+1])
			}
		} else if ok && len(reads) == 1 {
			f.read = reads[0].String()
		}
		panic(problem)
	}()
	return p.exchangeReads(reads)
}

func (p *program) exchangeReads(reads []read) (answers []answer) {
	pairs := make([][2]any, len(reads))
	for i, r := range reads {
		pairs[i] = [2]any{[]byte(r.key), r.revision}
	}
	results := p.call("get", object{"reads": pairs}).Results
	if len(results) != len(reads) {
		panic(invalidReply(`the call "get" has %d reads, but %d "results"`, len(reads), len(results)))
	}
	for _, r := range results {
		answers = append(answers, answer{r.Value, r.Value != nil, programError(r.Error)})
	}
	return answers
}

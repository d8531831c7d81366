package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"sync"
)

// journal keeps the executions of one program, so that an interrupted campaign resumes. The file's first line is the
// program's hash, and each other line is an execution.
type journal struct {
	mu    sync.Mutex
	file  *os.File
	known map[journalKey]execution
}

type journalKey struct {
	run    string
	mutant int
}

// openJournal drops the executions of another program, and a last line that an interruption has cut.
func openJournal(name, hash string) (*journal, error) {
	text, err := os.ReadFile(name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	heading := []byte(hash + "\n")
	if !bytes.HasPrefix(text, heading) {
		text = heading
	}
	text = text[:bytes.LastIndexByte(text, '\n')+1]
	j := &journal{known: map[journalKey]execution{}}
	for line := range bytes.Lines(text[len(heading):]) {
		var e execution
		if json.Unmarshal(line, &e) == nil { // a damaged line only costs its run
			j.known[journalKey{e.Run, e.Mutant}] = e
		}
	}
	if j.file, err = os.Create(name); err != nil {
		return nil, err
	}
	_, err = j.file.Write(text)
	return j, err
}

// once returns the known execution of a run, or executes the run and records the outcome.
func (j *journal) once(run string, mutant int, execute func() (execution, error)) (execution, error) {
	key := journalKey{run, mutant}
	j.mu.Lock()
	e, ok := j.known[key]
	j.mu.Unlock()
	if ok {
		return e, nil
	}
	e, err := execute()
	if err != nil {
		return e, err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.known[key] = e
	return e, json.NewEncoder(j.file).Encode(e)
}

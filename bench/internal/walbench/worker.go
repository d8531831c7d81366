package walbench

import "github.com/holdfast-db/holdfast/wal"

// Worker does a log's background jobs on a goroutine of its own, as a member's does. Its methods are for the log's owner.
type Worker struct {
	jobs, done chan *wal.Job
	out        int // jobs that haven't come back
}

// kinds is the number of a log's jobs that may run at once: one of each kind.
const kinds = 3

// Start comes first.
func (w *Worker) Start() {
	w.jobs, w.done = make(chan *wal.Job, kinds), make(chan *wal.Job, kinds)
	go func() {
		defer close(w.done)
		for job := range w.jobs {
			for !job.Step() {
			}
			w.done <- job
		}
	}()
}

// Exchange passes the completed jobs to the log, and starts the jobs that are due.
func (w *Worker) Exchange(log *wal.Log) error {
	for w.out > 0 {
		select {
		case job := <-w.done:
			w.out--
			if err := log.Finish(job); err != nil {
				return err
			}
			continue
		default:
		}
		break
	}
	for job := log.Job(); job != nil; job = log.Job() {
		w.jobs <- job
		w.out++
	}
	return nil
}

// Stop waits for the jobs that are out.
func (w *Worker) Stop(log *wal.Log) (err error) {
	close(w.jobs)
	for job := range w.done {
		finished := log.Finish(job)
		if err == nil {
			err = finished
		}
	}
	return err
}

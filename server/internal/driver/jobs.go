package driver

import (
	"runtime"
	"time"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/server/internal/machine"
)

// snapshotGraceMax bounds how long a shutdown waits for a snapshot that is being written. Service managers kill
// a process that takes much longer to stop.
const snapshotGraceMax = 5 * time.Second

// runJob runs a background job step by step, and posts the result to the actor that owns the job. The log actor's
// jobs are short, and run to completion even if the member halts.
//
// Every other job writes a snapshot, and pauses between steps to give way to client requests. After the member halts,
// such a job may continue for as long as it had already run, up to snapshotGraceMax. This lets a half-written
// snapshot finish, which shortens the next start.
func (d *driver) runJob(job replica.Job) {
	if job.Owner != replica.ToLog {
		runtime.LockOSThread() // CPU time is measured per thread
		defer runtime.UnlockOSThread()
	}
	began := time.Now()
	took, worked := began, machine.ThreadTime()
	for {
		done, err := job.Step()
		if done || err != nil {
			d.metrics.JobDone(job.Name, err, time.Since(began))
			d.post(replica.JobDoneEvent{Job: job, Err: err})
			return
		}
		if job.Owner == replica.ToLog {
			runtime.Gosched()
			continue
		}
		if d.shouldAbandon(began) {
			return
		}
		if time.Since(took) < jobRunMin {
			continue
		}
		if job.Urgent == nil || !job.Urgent() {
			select {
			case <-time.After(jobPause(time.Since(took), machine.ThreadTime()-worked)):
			case <-d.stop:
			case <-d.failed:
			}
		}
		took, worked = time.Now(), machine.ThreadTime()
	}
}

// jobRunMin is how long a snapshot job runs before it pauses; shorter steps count together as one step. A pause wakes
// several threads, which costs as much CPU time as a step that only copies large values.
const jobRunMin = time.Millisecond

// jobPauseMax is the longest that a snapshot job pauses between two steps. Without the limit, a slow step, such as
// the first, would cause a long pause.
const jobPauseMax = 100 * time.Millisecond

// jobPause returns how long a snapshot job pauses after a step, given the step's elapsed time (took) and CPU time
// (worked). A difference between the two means that the CPU or the disk is busy with other work. Clients may be
// waiting for that work, whereas a snapshot is rarely urgent, so the job yields. But a late snapshot leaves a longer
// log to replay at the next start, so the pause is capped at a multiple of the CPU time.
func jobPause(took, worked time.Duration) time.Duration {
	return min(6*min(took-worked, worked), jobPauseMax)
}

// shouldAbandon reports whether the member is shutting down, and should no longer wait for a snapshot job with the
// given start time.
func (d *driver) shouldAbandon(began time.Time) bool {
	halted := d.halted.Load()
	if halted == nil {
		return false
	}
	select {
	case <-d.failed:
		return true
	default:
		return time.Since(*halted) > min(halted.Sub(began), snapshotGraceMax)
	}
}

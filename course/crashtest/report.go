package crashtest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/holdfast-db/holdfast/course/internal/lab/picture"
	"github.com/holdfast-db/holdfast/course/internal/lab/store"
)

var assumptions = []struct {
	fault      Faults
	name, text string
}{
	{Kills, "Kills", "the process can end at any moment, and its unsynced changes stay in the page cache"},
	{PowerCuts, "PowerCuts", "a power cut can lose the newest unsynced changes of each file and of each directory"},
	{TornWrites, "TornWrites", "a part of an unsynced write can persist"},
	{GarbageSectors, "GarbageSectors", "a sector of an unsynced write can hold zeros or garbage"},
	{ReorderedWrites, "ReorderedWrites", "the unsynced writes, sectors and size of one file can persist in any order"},
	{ReorderedNames, "ReorderedNames", "a change of a directory can persist without an earlier change of that directory"},
	{LostNames, "LostNames", "the sync of a file doesn't make the file's name durable"},
	{FailedOperations, "FailedOperations", "a disk operation can fail, and a failed sync can drop data that stays readable"},
	{DamagedSectors, "DamagedSectors", "the content of a synced sector can change"},
}

// String returns the names of the faults, as in "PowerCuts|TornWrites".
func (f Faults) String() string {
	var names []string
	for _, a := range assumptions {
		if f&a.fault != 0 {
			names = append(names, a.name)
		}
	}
	if names == nil {
		return "no fault"
	}
	return strings.Join(names, "|")
}

func describe(o *store.Outcome) *Failure {
	f := &Failure{Reason: o.Reason, Needs: Faults(o.Faults)}
	title := "The shortest sequence found:"
	if !store.Shrinks(o.Rule) {
		title = "The sequence:"
	}
	f.report = heading(o) + sequence(title, o)
	if f.Needs == 0 {
		f.report += "\nThe failure needs no fault of the disk.\n"
		return f
	}
	f.report += "\nThe failure needs these assumptions about the disk:\n"
	for _, a := range assumptions {
		if f.Needs&a.fault != 0 {
			f.report += fmt.Sprintf("  %s: %s\n", a.name, a.text)
		}
	}
	return f
}

func heading(o *store.Outcome) string {
	return strings.TrimSpace(o.Reason+"\n"+o.Detail+o.Stack) + "\n"
}

func sequence(title string, o *store.Outcome) string {
	if o.Sequence == nil {
		return ""
	}
	return "\n" + title + "\n  " + strings.Join(store.Lines(o.Sequence), "\n  ") + "\n"
}

var unsafeInName = regexp.MustCompile(`[^A-Za-z0-9]+`)

// save writes the failure into a new directory below parent, and tries the saved image.
func (f *Failure) save(o *store.Outcome, open Open, parent, test string) (err error) {
	if !o.HasImage() {
		return nil
	}
	if err := os.MkdirAll(parent, 0o777); err != nil {
		return err
	}
	f.Dir, err = os.MkdirTemp(parent, fmt.Sprintf("%.80s-", unsafeInName.ReplaceAllString(test, "-")))
	if err != nil {
		return err
	}
	if err := errors.Join(os.Chmod(f.Dir, 0o755), o.Save(f.Dir)); err != nil {
		return err
	}
	f.report += fmt.Sprintf("\nThe crash image is %s, and the picture is failure.svg beside it.\n", filepath.Join(f.Dir, store.ImageDir))
	if store.Shrinks(o.Rule) { // after a hang, another run would only wait again
		again, err := store.Replay(open.adapted, f.Dir)
		if err != nil {
			return err
		}
		result := "reproduces the failure"
		if again.Verdict == store.Passed {
			result = "did not reproduce the failure at the first try, so the failure may depend on the timing of the last process"
		}
		f.report += fmt.Sprintf("crashtest.Replay(t, open, %q) %s.\n", filepath.ToSlash(f.Dir), result)
	}
	return errors.Join(
		os.WriteFile(filepath.Join(f.Dir, "failure.txt"), []byte(f.report), 0o666),
		os.WriteFile(filepath.Join(f.Dir, "failure.svg"), picture.Sequence(f.Reason, o.Sequence), 0o666),
	)
}

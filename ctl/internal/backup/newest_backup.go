package backup

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/cli"
)

// explainDirectory returns the error for a directory in place of a snapshot file, or else the given error if the
// directory has no snapshots. The command never picks a file: the newest backup may already contain the damage, and
// each machine's directory may have another newest file.
func (f *snapshotFlags) explainDirectory(cmd *cobra.Command, dir string, hasTarget bool, otherwise error) error {
	name, doubtful := newestBackup(dir)
	if name == "" {
		return otherwise
	}
	problem := fmt.Sprintf("%s is a directory of backups, and the newest is %s", cli.Visible(dir), cli.Visible(name))
	if doubtful {
		problem += ", although an earlier backup has a higher revision or the data of another history"
	}
	if hasTarget {
		return fmt.Errorf("%s; a backup has only one point, so omit --to-revision, --to-time and --history, and pass one file", problem)
	}
	command := cmd.CommandPath() + " " + withOperand(f.args, dir, filepath.Join(dir, name))
	return fmt.Errorf("%s; choose one file, and use that file on every member. For the newest, run:\n  %s", problem, cli.Visible(command))
}

// withOperand returns args as shell words, with another operand. A flag's value may equal the operand.
func withOperand(args []string, old, operand string) string {
	at := slices.Index(args, old)
	words := make([]string, len(args))
	for i, arg := range args {
		words[i] = cli.Quoted(arg)
		if arg == old && (i == 0 || !strings.HasPrefix(args[i-1], "-") || strings.Contains(args[i-1], "=")) {
			at = i
		}
	}
	words[at] = cli.Quoted(operand)
	return strings.Join(words, " ")
}

// newestBackup returns the name of the newest snapshot file in dir, or "". The file is doubtful if the index has
// an earlier backup that the file doesn't supersede.
func newestBackup(dir string) (name string, doubtful bool) {
	var newest time.Time
	entries, _ := os.ReadDir(dir) // the caller has another error for an unreadable directory
	for _, entry := range entries {
		if taken := takenAt(dir, entry.Name()); !taken.IsZero() && !taken.Before(newest) {
			name, newest = entry.Name(), taken
		}
	}
	var index backupIndex
	text, _ := os.ReadFile(filepath.Join(dir, backupIndexFile))
	_ = json.Unmarshal(text, &index) // without an index, the times decide
	listed := slices.DeleteFunc(index.Backups, func(b indexEntry) bool { return takenAt(dir, b.Name).IsZero() })
	if !slices.ContainsFunc(listed, func(b indexEntry) bool { return b.Name == name }) {
		return name, false
	}
	last := listed[len(listed)-1] // the order of the index holds even if the clock was set back
	return last.Name, slices.ContainsFunc(listed, func(b indexEntry) bool {
		return b.Revision > last.Revision || last.ForeignTo(b.History) || b.Protected == keptDiverged && b.Name != last.Name
	})
}

// takenAt returns the time of a snapshot file, or zero for any other name. The time in the name of a backup survives
// a copy, unlike the time of modification.
func takenAt(dir, name string) time.Time {
	plain := strings.TrimSuffix(name, ".gz")
	info, err := os.Stat(filepath.Join(dir, name))
	if err != nil || !info.Mode().IsRegular() || !strings.HasSuffix(plain, backupSuffix) || strings.HasSuffix(plain, ".snap.db") { // part of etcd's data directory
		return time.Time{}
	}
	if taken, err := time.Parse(backupPrefix+backupTime+backupSuffix, plain); err == nil {
		return taken
	}
	return info.ModTime()
}

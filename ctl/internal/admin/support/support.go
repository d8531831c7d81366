// Package support implements "holdfast support", which packs a support bundle without keys, values or secrets.
package support

import (
	"archive/tar"
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/admin/doctor"
	"github.com/holdfast-db/holdfast/ctl/internal/admin/status"
	"github.com/holdfast-db/holdfast/ctl/internal/serve"
	"github.com/holdfast-db/holdfast/internal/base/textfile"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/disk/durable"
	"github.com/holdfast-db/holdfast/server/options"
)

const supportHelp = `Collect a support bundle: the findings of "holdfast doctor", the status and metrics of all
members, and this member's settings, file list and logs. The bundle contains no keys, values,
passwords or private keys: log lines keep only the fields that are known to have none, and
secrets are removed from settings. Names of users and roles, and addresses, remain. The bundle
is a .tar.gz of text files; review it before you send it.

The logs are the files named by --log-outputs and --log; "--log -" reads standard input.`

// NewCommand returns the command support.
func NewCommand() *cobra.Command {
	var f status.MemberFlags
	var logs []string
	file := ""
	cmd := &cobra.Command{
		Use:   "support [flags] [-- MEMBER FLAGS]",
		Short: "Collect logs, status, metrics and settings into a support bundle",
		Long:  supportHelp,
		Example: `  journalctl -u holdfast --since -2d | sudo -u holdfast holdfast support --log - \
    --config-file /etc/holdfast/holdfast.yaml --file /tmp/support.tar.gz`,
		Args: cobra.ArbitraryArgs,
	}
	f.Bind(cmd)
	f.ReserveInput() // for --log
	cmd.Flags().StringVar(&file, "file", "", "file to create (default holdfast-support-TIME.tar.gz)")
	cmd.Flags().StringSliceVar(&logs, "log", nil, "log files to add; - is standard input")
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		out, err := cli.NewPrinter(cmd.OutOrStdout(), f.Output)
		if err != nil {
			return err
		}
		set, err := f.Settings(cmd, args)
		if err != nil {
			return err
		}
		if file == "" {
			file = "holdfast-support-" + time.Now().UTC().Format("20060102T150405Z") + ".tar.gz"
		}
		report := doctor.Examine(cmd.Context(), &f, set)
		names, err := packSupport(file, report, set, logs, cmd.InOrStdin())
		if err != nil {
			return err
		}
		return out.Print(map[string]any{"file": file, "content": names}, "packed into %s:\n  %s\n", file, strings.Join(names, "\n  "))
	})
	return cmd
}

// logFiles are the outputs that are files.
func logFiles(outputs string) (files []string) {
	for o := range strings.SplitSeq(outputs, ",") {
		if o != "" && o != "default" && o != "stderr" && o != "stdout" && o != "systemd/journal" {
			files = append(files, o)
		}
	}
	return files
}

func packSupport(file string, report doctor.Report, set *options.Set, logs []string, stdin io.Reader) (names []string, err error) {
	var packed bytes.Buffer
	zip := gzip.NewWriter(&packed)
	p := &pack{tar: tar.NewWriter(zip)}
	settings := &bytes.Buffer{}
	set.Show(settings, true)
	rows, _ := json.MarshalIndent(report.Rows, "", "  ") // texts and numbers always marshal
	p.add("version.txt", []byte(serve.VersionText()))
	p.add("doctor.txt", report.Findings)
	p.add("settings.yaml", settings.Bytes())
	p.add("status.json", rows)
	p.add("files.txt", listFiles(report.DataDir, set.Config.WALDir))
	for _, page := range report.Pages {
		p.add("metrics-"+fileName(page.Member)+".txt", page.Text)
	}
	for i, log := range append(logFiles(set.Config.LogOutputs), logs...) {
		content, err := readLog(log, stdin)
		if err != nil && slices.Contains(logs, log) {
			return nil, fmt.Errorf("--log: %w; correct the path, or pipe the log to --log -", err)
		} else if err != nil { // a member that can't start may have no log
			content = fmt.Appendln(content, err)
		}
		p.add(fmt.Sprintf("log-%d-%s.txt", i+1, fileName(filepath.Base(log))), content)
	}
	err = errors.Join(p.err, p.tar.Close(), zip.Close())
	if err != nil {
		return nil, err
	}
	return p.names, durable.WriteNew(file, packed.Bytes(), 0o600)
}

// pack keeps its first error.
type pack struct {
	tar   *tar.Writer
	names []string
	err   error
}

func (p *pack) add(name string, content []byte) {
	if p.err != nil {
		return
	}
	p.names = append(p.names, name)
	header := &tar.Header{Name: "holdfast-support/" + name, Mode: 0o600, Size: int64(len(content)), ModTime: time.Now()}
	if p.err = p.tar.WriteHeader(header); p.err == nil {
		_, p.err = p.tar.Write(content)
	}
}

// fileName makes a file's name of a member's.
func fileName(name string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '-' {
			return r
		}
		return '_'
	}, name)
}

// listFiles lists the files in a member's directories.
func listFiles(dirs ...string) []byte {
	var b bytes.Buffer
	for _, dir := range dirs {
		if dir == "" {
			continue
		}
		err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			info, err := e.Info()
			if err == nil {
				fmt.Fprintf(&b, "%v %12d %s %s\n", info.Mode(), info.Size(), info.ModTime().UTC().Format(time.RFC3339), path)
			}
			return nil // it may just have been removed
		})
		if err != nil {
			fmt.Fprintln(&b, err)
		}
	}
	return b.Bytes()
}

// logBytesMax is how much of a log's end is packed.
const logBytesMax = 32 << 20

// readLog returns the end of a log, without clients' data.
func readLog(name string, stdin io.Reader) ([]byte, error) {
	source := stdin
	if name != "-" {
		file, err := os.Open(name)
		if err != nil {
			return nil, err
		}
		defer file.Close()
		if info, err := file.Stat(); err == nil && info.Size() > logBytesMax {
			_, _ = file.Seek(-logBytesMax, io.SeekEnd) // else it is read from its beginning
		}
		source = file
	}
	var b bytes.Buffer
	lines := bufio.NewReader(textfile.NewReader(source))
	for {
		line, err := lines.ReadString('\n')
		b.WriteString(withoutKeys(line))
		if b.Len() > 2*logBytesMax { // standard input has no end to seek
			b.Next(b.Len() - logBytesMax)
		}
		if errors.Is(err, io.EOF) {
			return b.Bytes(), nil
		}
		if err != nil {
			return b.Bytes(), err
		}
	}
}

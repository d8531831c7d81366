package bench

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/holdfast-db/holdfast/bench/internal/fsync"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/disk/diskmodel"
	"github.com/holdfast-db/holdfast/internal/disk/durable"
)

// loadDiskProfile returns the profile of --disk-profile, or nil without that flag.
func loadDiskProfile(flags *pflag.FlagSet, name string) (*diskmodel.Profile, error) {
	if !flags.Changed("disk-profile") {
		return nil, nil
	}
	if flags.Changed("sync-delay") {
		return nil, errors.New("--disk-profile and --sync-delay both set the duration of a sync; use one of them")
	}
	p, err := diskmodel.Load(name, os.Open)
	if err != nil {
		return nil, fmt.Errorf("--disk-profile: %w", err)
	}
	if p.Sustained() > delayMax {
		return nil, fmt.Errorf("--disk-profile: a sync of %v is too long for a benchmark; use a median of at most %v", p.Sustained(), delayMax)
	}
	return p, nil
}

// profileFromMetrics estimates a profile from a saved /metrics page. It prints the profile if profileFile is empty.
func profileFromMetrics(cmd *cobra.Command, metricsFile, profileFile string) error {
	page := cmd.InOrStdin()
	if metricsFile != "-" {
		file, err := os.Open(metricsFile)
		if err != nil {
			return cli.ExitWith(cli.ExitUsage, fmt.Errorf("--from-metrics: %w; name a file with the output of curl http://MEMBER:2379/metrics", err))
		}
		defer file.Close()
		page = file
	}
	syncs, err := fsync.ReadHistogram(page)
	if err != nil {
		return cli.ExitWith(cli.ExitData, fmt.Errorf("--from-metrics %s: %w", metricsFile, err))
	}
	if profileFile != "" {
		return saveAndNameProfile(cmd, profileFile, syncs.Profile(metricsFile))
	}
	_, err = fmt.Fprint(cmd.OutOrStdout(), syncs.Profile(metricsFile))
	return err
}

func saveAndNameProfile(cmd *cobra.Command, name, text string) error {
	if err := saveProfile(name, text); err != nil {
		return cli.ExitWith(cli.ExitDisk, err)
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "profile: %s\n", name)
	return nil
}

// saveProfile writes a new file. An existing profile may hold limits that were added by hand, so it is never replaced.
func saveProfile(name, text string) error {
	err := durable.WriteNew(name, []byte(text), 0o666)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("--save-profile: %s exists; choose another file name, or remove the file", name)
	}
	if err != nil {
		return fmt.Errorf("--save-profile: %w; choose a file in a writable directory", err)
	}
	return nil
}

// checkSaveProfile fails before the measurement if saveProfile would fail after it.
func checkSaveProfile(name string) error {
	if err := saveProfile(name, ""); err != nil {
		return err
	}
	return os.Remove(name)
}

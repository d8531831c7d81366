package simcmd

import (
	"fmt"
	"os"

	"github.com/spf13/pflag"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/disk/diskmodel"
)

// diskFlag is --disk-profile.
type diskFlag struct {
	name string
	text string      // the profile's settings, after load
	flag *pflag.Flag // nil before add
}

func (d *diskFlag) add(fs *pflag.FlagSet) {
	fs.StringVar(&d.name, "disk-profile", "", "latencies and limits of all disks, instead of the seed's or the scenario's: "+diskmodel.Usage())
	d.flag = fs.Lookup("disk-profile")
}

func (d *diskFlag) load() error {
	if d.name == "" && (d.flag == nil || !d.flag.Changed) {
		return nil
	}
	profile, err := diskmodel.Load(d.name, os.Open)
	if err != nil {
		return fmt.Errorf("--disk-profile: %w", err)
	}
	d.text = profile.String()
	return nil
}

// repeat returns the flag for a command that repeats the run.
func (d *diskFlag) repeat() string {
	if d.name == "" {
		return ""
	}
	return " --disk-profile " + cli.Quoted(d.name)
}

// notice explains results that are labelled with a parameter which the flag has overridden.
func (d *diskFlag) notice() string {
	return "--disk-profile " + cli.Visible(d.name) + " replaces the scenario's fsync and disk settings, including those from parameters"
}

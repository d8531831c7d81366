package setup

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/backup"
	"github.com/holdfast-db/holdfast/internal/base/textfile"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/offline"
	"github.com/holdfast-db/holdfast/server/offline/interchange"
	"github.com/holdfast-db/holdfast/server/options"
)

const (
	permitDir      = "first-data"
	permitLifetime = 24 * time.Hour
	// startOver is the action for a permit that can't be used.
	startOver = "if the cluster has never served, copy cluster.yaml into an empty folder, and run holdfast init --new on that folder"
)

// permit lets one founder create its first data. The manual calls the file itself the member's first data.
type permit struct {
	Member         string    `json:"member"`
	InitialCluster string    `json:"initial_cluster"`
	Token          string    `json:"token"` // distinguishes clusters with the same addresses
	Expires        time.Time `json:"expires"`
}

func (p *plan) planPermits() {
	token := rand.Text()
	for _, m := range p.members {
		content := encodeJSON(permit{m.Name, p.initialCluster(), token, p.now.Add(permitLifetime).UTC().Truncate(time.Second)})
		p.permits = append(p.permits, file{name: permitDir + "/" + m.Name, content: content, secret: true})
	}
}

func readPermit(r io.Reader) (p permit, err error) {
	err = json.NewDecoder(io.LimitReader(textfile.NewReader(r), descriptionBytesMax)).Decode(&p)
	if err != nil || p.Member == "" || p.Token == "" {
		return p, errors.New("the input is not a member's first data: redirect the file first-data/NAME of holdfast init to this command")
	}
	return p, nil
}

// savedPermits returns the permits in the folder, by their files.
func (p *plan) savedPermits() map[string]permit {
	permits := map[string]permit{}
	entries, _ := os.ReadDir(p.path(permitDir)) // the folder is gone after the founding
	for _, entry := range entries {
		name := p.path(permitDir, entry.Name())
		if f, err := os.Open(name); err == nil {
			if saved, err := readPermit(f); err == nil {
				permits[name] = saved
			}
			f.Close()
		}
	}
	return permits
}

// checkPermits refuses a change of members while permits are left. Only the operator knows whether the cluster runs,
// and the steps for the two cases have nothing in common.
func (p *plan) checkPermits() error {
	for _, saved := range p.savedPermits() {
		if !p.newCA && p.now.Before(saved.Expires) && saved.InitialCluster != p.initialCluster() {
			return fmt.Errorf("the members have changed, but %s still has first data for the earlier members: if the cluster runs, delete that folder, and repeat the command; %s",
				p.path(permitDir), startOver)
		}
	}
	return nil
}

func (p *plan) removeExpiredPermits() (err error) {
	for name, saved := range p.savedPermits() {
		if !p.now.Before(saved.Expires) {
			err = errors.Join(err, os.Remove(name))
		}
	}
	_ = os.Remove(p.path(permitDir)) // fails while permits are left
	return err
}

const bootstrapHelp = `Create the first data of a founding member, on that member's machine. Standard input is the
member's file in the folder first-data of "holdfast init". The data has no keys. Authentication
is enabled, with the users root and backup, who log in by certificate.

Run the command once in a cluster's life, and delete the file afterwards. A member that is
replaced or added later needs no first data, because it copies the data of its peers. The command
refuses a member that has data, and a file that is more than a day old.`

func newBootstrap() *cobra.Command {
	var configFile, output string
	cmd := &cobra.Command{
		Use:     "bootstrap --config-file FILE",
		Short:   "Create a founding member's first data, once",
		Long:    bootstrapHelp,
		Example: "  ssh root@10.0.0.1 holdfast bootstrap --config-file /etc/holdfast/holdfast.yaml <prod/first-data/n1 && rm prod/first-data/n1",
		Args:    cli.ExactArgs(0),
	}
	cmd.Flags().StringVar(&configFile, "config-file", "", "the member's settings, from holdfast init")
	cmd.Flags().StringVarP(&output, "output", "o", "text", "output format: text or json")
	_ = cmd.MarkFlagRequired("config-file") // the flag exists
	cmd.RunE = cli.Run(func(cmd *cobra.Command, _ []string) error {
		out, err := cli.NewPrinter(cmd.OutOrStdout(), output)
		if err != nil {
			return err
		}
		set := options.New()
		if err := set.Parse([]string{"--config-file", configFile}, os.Environ()); err != nil {
			return cli.ExitWith(cli.ExitConfig, err)
		}
		got, err := bootstrap(set.Config, configFile, cmd.InOrStdin(), time.Now())
		if err != nil {
			return err
		}
		result := map[string]string{"name": set.Config.Name, "member_id": fmt.Sprintf("%x", got.Member), "cluster_id": fmt.Sprintf("%x", got.Cluster)}
		return out.Print(result, "created the first data of %s, member %x of cluster %x\n", set.Config.Name, got.Member, got.Cluster)
	})
	return cmd
}

func bootstrap(cfg server.Config, configFile string, input io.Reader, now time.Time) (got offline.Imported, err error) {
	if f, ok := input.(*os.File); ok && cli.IsTerminal(f) {
		input = io.MultiReader() // nobody types a permit
	}
	p, err := readPermit(input)
	switch {
	case err != nil:
		return got, cli.ExitWith(cli.ExitUsage, err)
	case !now.Before(p.Expires):
		return got, fmt.Errorf("this first data expired at %s: to replace a member, start it without data; after the loss of all disks, restore a backup; %s",
			p.Expires.Format(time.RFC3339), startOver)
	case p.Member != cfg.Name || p.InitialCluster != cfg.InitialCluster:
		return got, fmt.Errorf("this first data is for %q of the members %q, which %s doesn't describe: install that member's files first, or pass this member's first data",
			p.Member, p.InitialCluster, configFile)
	}
	cfg.InitialClusterToken = p.Token
	got, err = backup.ImportAsOwner(cfg, "the first data", offline.ImportOptions{
		Point:       &offline.ArchivePoint{Write: writeFirstData},
		CommandLine: fmt.Sprintf("holdfast bootstrap --config-file %s <%s/%s", cli.Quoted(configFile), permitDir, p.Member),
	})
	if errors.Is(err, replica.ErrHasData) || errors.Is(err, offline.ErrRunning) {
		return got, fmt.Errorf("%s already has data in %s, so nothing was changed: if that data belongs to this cluster, delete the file of the first data, and start the member; "+
			"if the machine has run another member, stop it, and run holdfast recover --set-aside %s", cfg.Name, cfg.DataDir, cli.Quoted(cfg.DataDir))
	}
	return got, err
}

// writeFirstData writes a database without keys, in which authentication is enabled. The cluster's ID depends on this
// content, so all founders must compute the same.
func writeFirstData(database string) error {
	table := auth.NewTable()
	for _, change := range []auth.Change{
		&auth.RoleAdd{Name: auth.Root},
		&auth.UserAdd{Name: rootUser, NoPassword: true},
		&auth.UserGrant{User: rootUser, Role: auth.Root},
		&auth.UserAdd{Name: backupUser, NoPassword: true},
		&auth.UserGrant{User: backupUser, Role: auth.Root},
		&auth.Enable{},
	} {
		if err := table.Apply(change); err != nil {
			return err
		}
	}
	content := state.Import{Store: mvcc.NewStore(mvcc.Options{}), Auth: table}
	s, err := content.Begin(1, 1, nil)
	if err != nil {
		return err
	}
	return interchange.Write(database, s.View(), nil)
}

package setup

import (
	"bytes"
	"crypto/sha256"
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

	"github.com/holdfast-db/holdfast/internal/base/pki"
	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/disk/durable"
)

const (
	appliedFile = "applied.json"
	lockFile    = ".lock"
)

// applied is the result of a complete run of init.
type applied struct {
	Members []member          `json:"members"`
	Files   map[string]string `json:"files"`   // the SHA-256 of each planned file in a subfolder other than ca/issued, by name
	Restart map[string]string `json:"restart"` // the restartDigest of each member
}

// plan collects the files of one command. Only write changes the folder.
type plan struct {
	*description
	dir   string
	now   time.Time
	renew bool // all certificates are replaced
	ca    *authority
	newCA bool // ca exists only in memory
	apps  []string
	last  applied // zero if no run has completed

	permits []file   // of a new CA
	files   []file   // in the order of writing
	revoked []string // the holders whose certificates this plan revokes
}

func (p *plan) path(names ...string) string {
	return filepath.Join(p.dir, filepath.FromSlash(strings.Join(names, "/")))
}

// planned returns the content of a planned file, or nil.
func (p *plan) planned(name string) []byte {
	if i := slices.IndexFunc(p.files, func(f file) bool { return f.name == name }); i >= 0 {
		return p.files[i].content
	}
	return nil
}

func exists(name string) bool {
	_, err := os.Lstat(name)
	return !errors.Is(err, fs.ErrNotExist)
}

// lockFolder keeps a second command from signing with an outdated revocation list.
func lockFolder(dir string) (io.Closer, error) {
	lock, err := disk.OS{}.Lock(filepath.Join(dir, lockFile))
	if errors.Is(err, disk.ErrLocked) {
		return nil, fmt.Errorf("another command is changing %s: wait until it ends", dir)
	}
	return lock, err
}

// load reads the CA, the applications and the last run's result.
func (p *plan) load() (err error) {
	if p.ca, err = loadAuthority(p.path("ca")); err != nil {
		return err
	}
	if ca := p.ca.Cert; p.now.Before(ca.NotBefore) || ca.NotAfter.Sub(p.now) < time.Second {
		return fmt.Errorf("the CA in %s is valid only from %s to %s: check this machine's clock, or rotate the CA (docs/tls.md)",
			p.path("ca"), ca.NotBefore.Format(time.DateOnly), ca.NotAfter.Format(time.DateOnly))
	}
	if p.apps, err = subfolders(p.path("apps")); err != nil {
		return err
	}
	content, err := os.ReadFile(p.path(appliedFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = json.Unmarshal(content, &p.last)
	}
	if err != nil {
		return fmt.Errorf("%s is not readable (%w): remove the file; init then can't list the changes since its last run", p.path(appliedFile), err)
	}
	return nil
}

// checkApps refuses a folder in apps/ that would get the certificate of another holder.
func (p *plan) checkApps() error {
	for _, app := range p.apps {
		if err := checkName(app); err != nil {
			return fmt.Errorf("%s: %w", p.path("apps", app), err)
		}
		if slices.ContainsFunc(p.members, func(m member) bool { return strings.EqualFold(m.Name, app) }) {
			return fmt.Errorf("%s is the name of both a member and an application: choose another name", app)
		}
	}
	return nil
}

// result returns the content of applied.json after this plan.
func (p *plan) result() applied {
	a := applied{Members: p.members, Files: map[string]string{}, Restart: map[string]string{}}
	for _, m := range p.members {
		a.Restart[m.Name] = p.restartDigest(m)
	}
	for _, f := range p.files {
		if !strings.HasPrefix(f.name, "ca/issued/") && strings.Contains(f.name, "/") {
			a.Files[f.name] = fmt.Sprintf("%x", sha256.Sum256(f.content))
		}
	}
	return a
}

// restartDigest covers the files that a member reads only at its start. It omits initial-cluster, which a member with data doesn't need.
func (p *plan) restartDigest(m member) string {
	digest := sha256.New()
	for _, f := range p.files {
		name, own := strings.CutPrefix(f.name, "members/"+m.Name+"/")
		if own && !slices.Contains([]string{"ca.crt", "revoked.crl", "server.crt", "server.key", "peer.crt", "peer.key"}, name) {
			digest.Write(bytes.Replace(f.content, []byte("initial-cluster: "+p.initialCluster()), nil, 1))
		}
	}
	return fmt.Sprintf("%x", digest.Sum(nil))
}

// writeAuthority writes the permits, and then makes ca/ appear with one rename. An interrupted run therefore leaves
// either no CA, or a CA with all of its permits.
func (p *plan) writeAuthority() error {
	pair, err := p.ca.Pair()
	if err != nil {
		return err
	}
	if err := errors.Join(os.RemoveAll(p.path("ca.part")), os.RemoveAll(p.path(permitDir))); err != nil {
		return err
	}
	files := append(p.permits,
		file{name: "ca.part/ca.key", content: pair.Key, secret: true},
		file{name: "ca.part/ca.crt", content: pair.Cert},
		file{name: "ca.part/revoked.crl", content: p.ca.list})
	if err := p.write(files); err != nil {
		return err
	}
	return durable.Rename(p.path("ca.part"), p.path("ca"))
}

// write replaces the files whose content differs, or after an error none of them.
func (p *plan) write(files []file) error {
	var changed []pki.File
	for _, f := range files {
		name := p.path(f.name)
		for _, leftover := range pki.Staged(name) { // of an interrupted run; such a file may have a key
			if err := os.Remove(leftover); err != nil {
				return err
			}
		}
		if old, err := os.ReadFile(name); err == nil && bytes.Equal(old, f.content) {
			continue
		}
		if err := durable.MkdirAll(filepath.Dir(name), folderMode(f.name)); err != nil {
			return err
		}
		changed = append(changed, pki.File{Path: name, Content: f.content, Mode: f.mode()})
	}
	return pki.WriteAll(changed)
}

// folderMode lets Prometheus's user read a copy of its folder.
func folderMode(name string) fs.FileMode {
	if strings.HasPrefix(name, "prometheus/") {
		return 0o755
	}
	return 0o700
}

// removeOutdated deletes the files that the last run has generated for members, and that this plan lacks.
func (p *plan) removeOutdated() error {
	for name := range p.last.Files {
		if !strings.HasPrefix(name, "members/") || !fs.ValidPath(name) || p.planned(name) != nil {
			continue
		}
		if err := os.Remove(p.path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		_ = os.Remove(filepath.Dir(p.path(name))) // fails until the folder is empty
	}
	return nil
}

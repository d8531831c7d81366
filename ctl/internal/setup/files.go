package setup

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/pki"
	"github.com/holdfast-db/holdfast/internal/base/userfile"
)

// serviceUser runs the packaged units.
const serviceUser = "holdfast"

// file is a planned file. Its name is relative to the cluster's folder, and has slashes.
type file struct {
	name    string
	content []byte
	secret  bool
	holder  string    // of a certificate
	issued  time.Time // of a certificate
}

func (f file) mode() fs.FileMode {
	if f.secret {
		return 0o600
	}
	return 0o644
}

func (p *plan) add(name string, content []byte) {
	p.files = append(p.files, file{name: name, content: content, secret: path.Ext(name) == ".key"})
}

func (p *plan) addSecret(name string, content []byte) {
	p.files = append(p.files, file{name: name, content: content, secret: true})
}

// planFiles plans everything that leaves the workstation, and the administrator's context.
func (p *plan) planFiles() error {
	var hosts []byte
	for _, m := range p.members {
		if err := p.planMember(m); err != nil {
			return err
		}
		hosts = fmt.Appendln(hosts, m.Name, m.Host)
	}
	p.add("hosts", hosts)
	for _, app := range p.apps {
		if err := p.planClient(app, "apps/"+app, app); err != nil {
			return err
		}
	}
	p.planPrometheus()
	return errors.Join(p.planClient(adminHolder, "admin", rootUser), p.planBackup())
}

func (p *plan) planMember(m member) error {
	dir := "members/" + m.Name
	server, peer := p.memberRequests(m)
	config, err := p.configFile(m, p.settingsOf(m))
	if err != nil {
		return err
	}
	p.add(dir+"/ca.crt", pki.Encode(p.ca.trusted))
	p.add(dir+"/revoked.crl", p.ca.list)
	if err := errors.Join(p.addPair(m.Name, dir+"/server", server), p.addPair(m.Name, dir+"/peer", peer)); err != nil {
		return err
	}
	p.add(dir+"/holdfast.yaml", config)
	if err := p.addShared(dir); err != nil {
		return err
	}
	return p.addArchive(dir)
}

// addShared copies the operator's files, such as the key of JSON Web Tokens, into a member's folder.
func (p *plan) addShared(dir string) error {
	entries, err := os.ReadDir(p.path("shared"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, entry := range entries {
		source, name := p.path("shared", entry.Name()), dir+"/"+entry.Name()
		if p.planned(name) != nil || entry.IsDir() || entry.Name() == "ca.key" {
			return fmt.Errorf("%s is a folder, or has the name of a file that init generates: rename or remove it", source)
		}
		content, err := userfile.Read(source)
		if err != nil {
			return err
		}
		p.addSecret(name, content)
	}
	return nil
}

// planClient plans a context and its certificate, with which the client logs in as user.
func (p *plan) planClient(holder, dir, user string) error {
	if err := p.addPair(holder, dir+"/client", pki.Request{CommonName: user, Client: true}); err != nil {
		return err
	}
	context := []byte("endpoints:\n")
	for _, url := range p.endpoints() {
		context = fmt.Appendf(context, "  - %s\n", url)
	}
	p.add(dir+"/ca.crt", pki.Encode(p.ca.trusted))
	p.add(dir+"/context.yaml", append(context, "cacert: ca.crt\ncert: client.crt\nkey: client.key\n"...))
	return nil
}

func (d *description) endpoints() (urls []string) {
	for _, m := range d.members {
		urls = append(urls, m.clientURL())
	}
	return sortedSet(urls)
}

// planBackup plans the files of holdfast-archive.service. Their names differ from a member's, so that both can share a machine.
func (p *plan) planBackup() error {
	if err := p.planClient(backupUser, "backup/backup", backupUser); err != nil {
		return err
	}
	variables := fmt.Appendf(nil, "%sHOLDFAST_ENDPOINTS=%s\nHOLDFAST_CACERT=%s/ca.crt\nHOLDFAST_CERT=%[3]s/client.crt\nHOLDFAST_KEY=%[3]s/client.key\n",
		settingsHeader, strings.Join(p.endpoints(), ","), configDir+"/backup")
	if p.backup.Host != "" {
		variables = fmt.Appendf(variables, "LISTEN_METRICS=%s\n", address{bindHost(p.backup.Host), p.backup.Port}.at(0))
	}
	p.add("backup/archive.env", variables)
	return p.addArchive("backup")
}

// addArchive plans DIR.tar, which unpacks the planned files of DIR into configDir. The secrets belong to the service's
// user and the other files to root, whoever has run init. The archive has no entry for configDir, whose mode thus stays.
func (p *plan) addArchive(dir string) error {
	files := slices.DeleteFunc(slices.Clone(p.files), func(f file) bool { return !strings.HasPrefix(f.name, dir+"/") })
	// Equal files give equal archives, but a renewal changes the time, by which a member notices the new files.
	modified := slices.MaxFunc(files, func(a, b file) int { return a.issued.Compare(b.issued) }).issued
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	var faults []error
	add := func(name string, mode fs.FileMode, owner string, content []byte) {
		header := &tar.Header{Name: name, Mode: int64(mode), Size: int64(len(content)), Uname: owner, Gname: owner, ModTime: modified}
		headerErr := w.WriteHeader(header)
		_, err := w.Write(content)
		faults = append(faults, headerErr, err)
	}
	folders := map[string]bool{".": true}
	for _, f := range files {
		name, owner := strings.TrimPrefix(f.name, dir+"/"), "root"
		if folder := path.Dir(name); !folders[folder] {
			folders[folder] = true
			add(folder+"/", 0o755, owner, nil)
		}
		if f.secret {
			owner = serviceUser
		}
		add(name, f.mode(), owner, f.content)
	}
	faults = append(faults, w.Close())
	p.addSecret(dir+".tar", archive.Bytes())
	return errors.Join(faults...)
}

const prometheusConfig = settingsHeader + `global:
  scrape_interval: 15s
  evaluation_interval: 15s
# The rules are in Holdfast's package. Copy them into this folder, if Prometheus runs on a machine without the package.
rule_files: ["*rules.yaml", "/usr/share/doc/holdfast/deploy/prometheus/*rules.yaml"]
scrape_configs:
  - job_name: holdfast
    file_sd_configs: [{files: [targets.json]}]
`

// planPrometheus plans the targets, with the job names that the alerting rules select.
func (p *plan) planPrometheus() {
	type group struct {
		Targets []string          `json:"targets"`
		Labels  map[string]string `json:"labels"`
	}
	groups := []group{{Labels: map[string]string{"job": "holdfast-" + p.name}}}
	for _, m := range p.members {
		groups[0].Targets = append(groups[0].Targets, m.at(2))
	}
	groups[0].Targets = sortedSet(groups[0].Targets)
	if p.backup.Host != "" {
		groups = append(groups, group{[]string{p.backup.at(0)}, map[string]string{"job": "backup-follower"}})
	}
	p.add("prometheus/targets.json", encodeJSON(groups))
	p.add("prometheus/prometheus.yml", []byte(prometheusConfig))
}

func encodeJSON(v any) []byte {
	encoded, _ := json.MarshalIndent(v, "", "  ") // the callers' types have only strings, numbers and times
	return append(encoded, '\n')
}

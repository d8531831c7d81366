package admin

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/base/pki"
	"github.com/holdfast-db/holdfast/internal/cli"
)

const certHelp = `Create the TLS certificates for a cluster in the directory DIR:

  ca.crt ca.key          certificate authority (CA) that signs the others; keep ca.key offline
  server.crt server.key  presented by a member to clients
  peer.crt peer.key      presented by a member to its peers, as both server and client
  client.crt client.key  presented by a client; the common name is the user name
  revoked.crl            certificate revocation list (CRL), empty until --revoke

Existing files are kept. --renew replaces all certificates except the CA's, and keeps
their hosts and user unless --hosts or --user is given. A running member uses a
replaced file for new connections, without a restart: to rotate a cluster's
certificates, run this command with --renew and copy the files to the members.

A member refuses peer connections from a host that is not listed in peer.crt. List the
names and addresses of all members in --hosts, or create one set of files per member,
signed by the same CA (--ca), whose ca.crt is copied into DIR.

With --ca and --user but without --hosts, only a client certificate is created. That
certificate is accepted on members' client URLs, but not on their peer URLs.`

const certExample = `  # one set of files for a cluster on three machines
  holdfast cert tls --hosts 10.0.0.1,10.0.0.2,10.0.0.3,localhost,127.0.0.1

  # a member that uses these files
  holdfast --cert-file tls/server.crt --key-file tls/server.key --client-cert-auth --trusted-ca-file tls/ca.crt \
    --peer-cert-file tls/peer.crt --peer-key-file tls/peer.key --peer-client-cert-auth --peer-trusted-ca-file tls/ca.crt \
    --listen-client-urls https://10.0.0.1:2379 --advertise-client-urls https://10.0.0.1:2379 \
    --listen-peer-urls https://10.0.0.1:2380 --initial-advertise-peer-urls https://10.0.0.1:2380 \
    --initial-cluster default=https://10.0.0.1:2380

  # a client that uses them
  holdfast put a 1 --endpoints https://10.0.0.1:2379 --cacert tls/ca.crt --cert tls/client.crt --key tls/client.key

  # a certificate for another user; then revoke it (members need --client-crl-file and --peer-crl-file tls/revoked.crl)
  holdfast cert alice --ca tls --user alice
  holdfast cert tls --revoke alice/client.crt`

// revokedList is the name of the list of revoked certificates.
const revokedList = "revoked.crl"

// caYears is how long an authority is valid.
const caYears = 10

const oneYear = 365 * 24 * time.Hour

type certFlags struct {
	hosts, user, ca string
	years           uint
	renew           bool
	userOnly        bool // make no certificate for a member
	keepHosts       bool // renewed certificates are for the hosts that they were for
	keepUser        bool // and for the user
	revoke          []string
}

func newCert() *cobra.Command {
	f := &certFlags{}
	cmd := &cobra.Command{
		Use:     "cert DIR",
		Short:   "Create a CA and certificates for members and clients",
		Long:    certHelp,
		Example: certExample,
		Args:    cli.ExactArgs(1),
	}
	cmd.Flags().StringVar(&f.hosts, "hosts", "localhost,127.0.0.1,::1", "comma-separated host names and IP addresses of the members")
	cmd.Flags().StringVar(&f.user, "user", "root", "common name of the client certificate, which is the user name for login")
	cmd.Flags().UintVar(&f.years, "years", 1, "validity of the certificates, in years")
	cmd.Flags().StringVar(&f.ca, "ca", "", "directory with the ca.crt and ca.key to use (default: DIR)")
	cmd.Flags().BoolVar(&f.renew, "renew", false, "replace existing certificates, except the CA's")
	cmd.Flags().StringSliceVar(&f.revoke, "revoke", nil, "add this certificate to DIR/revoked.crl instead of creating certificates")
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		if f.years == 0 {
			return cli.ExitWith(cli.ExitUsage, errors.New("--years must be >0"))
		}
		if len(f.revoke) > 0 {
			return f.addRevoked(cmd, args[0])
		}
		f.keepHosts, f.keepUser = !cmd.Flags().Changed("hosts"), !cmd.Flags().Changed("user")
		member, user := existingCertificates(args[0])
		if f.renew && f.keepHosts && f.keepUser && !member && !user {
			return fmt.Errorf("%s has no certificate to renew: check the directory's name, or omit --renew to create certificates", args[0])
		}
		f.userOnly = f.ca != "" && f.keepHosts && (!f.keepUser || f.renew && !member)
		return f.makeAll(cmd, args[0])
	})
	return cmd
}

// existingCertificates reports whether a directory has a member's certificate, and a user's.
func existingCertificates(dir string) (member, user bool) {
	has := func(name string) bool { _, err := os.Stat(filepath.Join(dir, name)); return err == nil }
	return has("server.crt") || has("peer.crt"), has("client.crt")
}

func (f *certFlags) makeAll(cmd *cobra.Command, dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	ca, err := f.authority(cmd, dir)
	if err != nil {
		return err
	}
	hosts := strings.Split(f.hosts, ",")
	for _, leaf := range []struct {
		name    string
		request pki.Request
	}{
		{"server", pki.Request{CommonName: "server", Hosts: hosts, Server: true}},
		{"peer", pki.Request{CommonName: "peer", Hosts: hosts, Server: true, Client: true}},
		{"client", pki.Request{CommonName: f.user, Client: true}},
	} {
		if _, err := os.Stat(filepath.Join(dir, leaf.name+".crt")); err != nil && f.userOnly && leaf.request.Server {
			continue
		}
		leaf.request.Valid = time.Duration(f.years) * oneYear
		if err := f.issue(cmd, ca, filepath.Join(dir, leaf.name), leaf.request); err != nil {
			return err
		}
	}
	if f.userOnly {
		return nil
	}
	return f.beginList(cmd, ca, dir)
}

// beginList makes a list of revoked certificates, so that members can start with its flags before one is stolen.
func (f *certFlags) beginList(cmd *cobra.Command, ca *pki.Authority, dir string) error {
	path := filepath.Join(dir, revokedList)
	if _, err := os.Stat(path); err == nil {
		return nil
	}
	revoked, err := revokedBefore(filepath.Join(cmp.Or(f.ca, dir), revokedList)) // none, unless --ca has a list
	if err != nil {
		return err
	}
	return writeList(cmd, ca, path, revoked)
}

// writeList replaces a list of revoked certificates.
func writeList(cmd *cobra.Command, ca *pki.Authority, path string, revoked []*x509.Certificate) error {
	list, err := ca.Revoke(revoked, time.Now(), caYears*oneYear)
	if err != nil {
		return err
	}
	if err := pki.Replace(path, list, 0o644); err != nil {
		return err
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "created %s: %d revoked\n", path, len(revoked))
	return err
}

// authority loads the authority to use, or creates it.
func (f *certFlags) authority(cmd *cobra.Command, dir string) (*pki.Authority, error) {
	from := dir
	if f.ca != "" {
		from = f.ca
	}
	ca, err := pki.LoadAuthority(filepath.Join(from, "ca.crt"), filepath.Join(from, "ca.key"))
	switch {
	case err == nil && from == dir:
		return ca, printFile(cmd, filepath.Join(dir, "ca.crt"), "kept", ca.Cert)
	case err == nil:
		return ca, copyAuthority(cmd, ca, dir)
	case f.ca != "" || !errors.Is(err, fs.ErrNotExist):
		return nil, err
	case f.renew && f.keepHosts: // the cluster would not trust a new CA
		return nil, fmt.Errorf("a renewal needs the CA (%w): put ca.crt and ca.key back, or pass their directory as --ca", err)
	}
	return newAuthority(cmd, dir)
}

// copyAuthority puts ca.crt beside the certificates that it verifies.
func copyAuthority(cmd *cobra.Command, ca *pki.Authority, dir string) error {
	path := filepath.Join(dir, "ca.crt")
	if old, err := pki.LoadCertificate(path); err == nil && !old.Equal(ca.Cert) {
		if _, err := pki.LoadAuthority(path, filepath.Join(dir, "ca.key")); err == nil {
			return fmt.Errorf("%s has its own CA, which differs from --ca: omit --ca, or name another directory", dir)
		}
		fmt.Fprintf(cmd.OutOrStdout(), "Warning: %s was the certificate of another CA: install new certificates only once the cluster trusts their CA.\n", path)
	}
	pair, err := ca.Pair()
	if err != nil {
		return err
	}
	return errors.Join(pki.Replace(path, pair.Cert, 0o644), printFile(cmd, path, "copied", ca.Cert))
}

func newAuthority(cmd *cobra.Command, dir string) (*pki.Authority, error) {
	for _, name := range []string{"ca.crt", "ca.key"} { // one of the two files alone must not be overwritten
		if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
			return nil, fmt.Errorf("%s exists without the other file of the pair ca.crt, ca.key; restore the missing file, or remove this file to create a new CA", filepath.Join(dir, name))
		}
	}
	ca, err := pki.NewAuthority("holdfast CA", time.Now(), caYears*oneYear)
	if err != nil {
		return nil, err
	}
	pair, err := ca.Pair()
	if err != nil {
		return nil, err
	}
	if err := pair.Write(filepath.Join(dir, "ca.crt"), filepath.Join(dir, "ca.key")); err != nil {
		return nil, err
	}
	return ca, printFile(cmd, filepath.Join(dir, "ca.crt"), "created", ca.Cert)
}

// issue creates PATH.crt and PATH.key, or keeps them.
func (f *certFlags) issue(cmd *cobra.Command, ca *pki.Authority, path string, r pki.Request) error {
	certFile, keyFile := path+".crt", path+".key"
	if old, err := pki.LoadCertificate(certFile); err == nil && !f.renew {
		return printFile(cmd, certFile, "kept", old)
	} else if err == nil && r.Server && f.keepHosts {
		r.Hosts = hostsOf(old)
	} else if err == nil && !r.Server && f.keepUser {
		r.CommonName = old.Subject.CommonName
	}
	pair, err := ca.Issue(r, time.Now())
	if err != nil {
		return err
	}
	if err := pair.Write(certFile, keyFile); err != nil {
		return err
	}
	cert, err := pki.LoadCertificate(certFile)
	if err != nil {
		return err
	}
	return printFile(cmd, certFile, "created", cert)
}

func hostsOf(cert *x509.Certificate) []string {
	names := append([]string{}, cert.DNSNames...)
	for _, ip := range cert.IPAddresses {
		names = append(names, ip.String())
	}
	return names
}

// printFile prints what was done with a certificate file.
func printFile(cmd *cobra.Command, path, what string, cert *x509.Certificate) error {
	about := ""
	if names := hostsOf(cert); len(names) > 0 {
		about = " for " + strings.Join(names, ", ")
	}
	_, err := fmt.Fprintf(cmd.OutOrStdout(), "%-7s %s: %s%s, valid until %s\n", what, path, cert.Subject.CommonName, about, cert.NotAfter.UTC().Format(time.DateOnly))
	return err
}

// addRevoked adds certificates to the list beside the authority.
func (f *certFlags) addRevoked(cmd *cobra.Command, dir string) error {
	ca, err := pki.LoadAuthority(filepath.Join(dir, "ca.crt"), filepath.Join(dir, "ca.key"))
	if err != nil {
		return err
	}
	path := filepath.Join(dir, revokedList)
	certs, err := revokedBefore(path)
	if err != nil {
		return err
	}
	for _, file := range f.revoke {
		cert, err := pki.LoadCertificate(file)
		if err != nil {
			return err
		}
		if err := cert.CheckSignatureFrom(ca.Cert); err != nil {
			return fmt.Errorf("%s was not signed by %s: %w", file, filepath.Join(dir, "ca.crt"), err)
		}
		certs = append(certs, cert)
	}
	if err := writeList(cmd, ca, path, certs); err != nil {
		return err
	}
	_, err = fmt.Fprintln(cmd.OutOrStdout(), "next: copy the list to each member's --client-crl-file and --peer-crl-file; no restart is needed")
	return err
}

// revokedBefore returns the certificates on the list at path, with their serial
// numbers only: the next list needs no more.
func revokedBefore(path string) (certs []*x509.Certificate, err error) {
	content, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	list, err := x509.ParseRevocationList(content)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	for _, entry := range list.RevokedCertificateEntries {
		certs = append(certs, &x509.Certificate{SerialNumber: entry.SerialNumber})
	}
	return certs, nil
}

// Package cert implements "holdfast cert", which creates, renews and revokes the TLS certificates of a cluster.
package cert

import (
	"errors"
	"fmt"
	"net"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/cli"
)

const certHelp = `Create the TLS certificates for a cluster in the directory DIR:

  ca.crt ca.key          certificate authority (CA) that signs the others; keep ca.key offline
  server.crt server.key  presented by a member to clients
  peer.crt peer.key      presented by a member to its peers, as both server and client
  client.crt client.key  presented by a client; the common name is the user name
  revoked.crl            certificate revocation list (CRL) in DER, empty until --revoke

Existing files are kept. The command fails if a kept certificate lacks a host of --hosts,
is for another --user, or is from another --ca.

--renew gives the existing server, peer and client certificates new dates and new keys.
Each certificate keeps its subject, hosts, usages, other extensions, key algorithm, key size
and chain, also if another tool made it. Each file keeps its owner and mode, and a symbolic
link stays a link. --hosts replaces the hosts, and --user the client's common name; either
flag creates its certificates if DIR has none. A running member loads replaced files
without a restart, so renew the certificates and then copy the files to the members.

The command checks all results before it writes, and changes nothing after an error. It
refuses an expired CA, and warns if the CA's expiry shortens the new certificates' validity.
Unless --ca names the CA, it also refuses a renewal by a CA that didn't issue the old
certificates, or that has a successor in DIR/next.

A member refuses peer connections from a host that is not listed in peer.crt. List the
names and addresses of all members in --hosts, or create one set of files per member,
signed by the same CA (--ca), whose ca.crt is copied into DIR unless DIR's ca.crt
already trusts that CA. A ca.crt may be a bundle; ca.key selects the CA that signs.
A CA has one revoked.crl, beside its key. With --ca, DIR's revoked.crl is a copy of that list.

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

  # renew the files for 90 days, and add a fourth machine
  holdfast cert tls --renew --valid-for 2160h --hosts 10.0.0.1,10.0.0.2,10.0.0.3,10.0.0.4,localhost,127.0.0.1

  # a certificate for another user; then revoke it (members need --client-crl-file and --peer-crl-file tls/revoked.crl)
  holdfast cert alice --ca tls --user alice
  holdfast cert tls --revoke alice/client.crt`

const (
	oneYear = 365 * 24 * time.Hour
	// caYears is the minimum validity of a new CA, and the validity of a revocation list.
	caYears = 10
	// yearsMax keeps a validity within the range of time.Duration.
	yearsMax = 290
)

type certFlags struct {
	hosts    hostList
	user, ca string
	years    uint
	valid    time.Duration // of --valid-for, or else of --years
	renew    bool
	revoke   []string
	given    func(flag string) bool
}

// NewCommand returns the command cert.
func NewCommand() *cobra.Command {
	f := &certFlags{hosts: hostList{names: []string{"localhost", "127.0.0.1", "::1"}}}
	cmd := &cobra.Command{
		Use:     "cert DIR",
		Short:   "Create a CA and certificates for members and clients",
		Long:    certHelp,
		Example: certExample,
		Args:    cli.ExactArgs(1),
	}
	f.given = cmd.Flags().Changed
	cmd.Flags().Var(&f.hosts, "hosts", "comma-separated host names and IP addresses of the members")
	cmd.Flags().StringVar(&f.user, "user", "root", "common name of the client certificate, which is the user name for login")
	cmd.Flags().UintVar(&f.years, "years", 1, "validity of the certificates, in years")
	cmd.Flags().DurationVar(&f.valid, "valid-for", 0, "validity of the certificates, such as 2160h or 30s, instead of --years")
	cmd.Flags().StringVar(&f.ca, "ca", "", "directory with the ca.crt and ca.key to use (default: DIR)")
	cmd.Flags().BoolVar(&f.renew, "renew", false, "give the existing certificates, except the CA's, new dates and keys")
	cmd.Flags().StringSliceVar(&f.revoke, "revoke", nil, "add this certificate to the CA's revoked.crl instead of creating certificates")
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		if err := f.check(); err != nil {
			return cli.ExitWith(cli.ExitUsage, err)
		}
		p := &certPlan{certFlags: f, dir: args[0], now: time.Now()}
		prepare := p.addCertificates
		if f.given("revoke") {
			prepare = p.addRevoked
		}
		if err := prepare(); err != nil {
			return err
		}
		return p.write(cmd.OutOrStdout())
	})
	return cmd
}

// check refuses flags that would have no effect, and sets f.valid.
func (f *certFlags) check() error {
	for _, flag := range []string{"hosts", "user", "years", "valid-for", "renew"} {
		if f.given("revoke") && f.given(flag) {
			return fmt.Errorf("--revoke creates no certificate, so --%s doesn't apply: run two commands", flag)
		}
	}
	switch {
	case f.given("revoke") && len(f.revoke) == 0:
		return errors.New("--revoke is empty: name the file of a certificate")
	case f.given("years") && f.given("valid-for"):
		return errors.New("--years and --valid-for both set the validity: pass only one")
	case f.years == 0 || f.years > yearsMax:
		return fmt.Errorf("--years must be between 1 and %d", yearsMax)
	case !f.given("valid-for"):
		f.valid = time.Duration(f.years) * oneYear
	case f.valid < time.Second || f.valid > yearsMax*oneYear:
		return fmt.Errorf("--valid-for must be between 1s and %d years", yearsMax)
	}
	return nil
}

// hostList is the value of --hosts. A repeated flag adds hosts.
type hostList struct {
	names []string
	given bool // the names are no longer the default
}

var hostName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^(\*\.)?[\w-]+(\.[\w-]+)*$`) })

func (h *hostList) Type() string   { return "string" }
func (h *hostList) String() string { return strings.Join(h.names, ",") }

func (h *hostList) Set(text string) error {
	if !h.given {
		*h = hostList{given: true}
	}
	for name := range strings.FieldsSeq(strings.ReplaceAll(text, ",", " ")) {
		if ip := net.ParseIP(name); ip != nil {
			name = ip.String()
		} else if name = strings.TrimSuffix(name, "."); !hostName().MatchString(name) {
			return fmt.Errorf("%q is neither a host name nor an IP address: omit any scheme, port and brackets", name)
		}
		h.names = append(h.names, name)
	}
	if len(h.names) == 0 {
		return errors.New("the list is empty: name at least one host")
	}
	return nil
}

package tlsfiles

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/periodic"
)

// Files are the paths of certificates and keys. "" means that a file isn't used.
type Files struct {
	// Cert and Key are the pair to present.
	Cert, Key string
	// ClientCert and ClientKey are presented when dialing; without them, Cert and Key are.
	ClientCert, ClientKey string
	// CA verifies the other side's certificate; without it the machine's CAs do.
	CA string
	// CRL is a list of revoked certificates.
	CRL string
}

// Options configure a Loader. The zero value suits a member.
type Options struct {
	// Lenient makes an invalid certificate among valid CAs a warning instead of a failure, because
	// commands have always skipped such a certificate.
	Lenient bool
	// Accept, if not nil, may refuse the certificate of a pair.
	Accept func(leaf *x509.Certificate) error
	Log    *slog.Logger     // nil: no log
	Now    func() time.Time // for Failure.Since; nil: the machine's clock
}

// Set is the content in use at one moment. It never changes.
type Set struct {
	Pair    *tls.Certificate    // nil without Files.Cert; Leaf is set
	Dialing *tls.Certificate    // Pair without Files.ClientCert
	CAs     []*x509.Certificate // nil without Files.CA
	Pool    *x509.CertPool      // of CAs; nil without Files.CA
	Revoked *Revocations        // nil without Files.CRL

	Failures []Failure // files that can't be loaded; their last valid content is in use
	Warnings []Failure // files that are in use without some blocks
}

// ClientConfig returns a new configuration for dialing. It ignores Revoked.
func (s *Set) ClientConfig(insecure bool) *tls.Config {
	c := &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: s.Pool, InsecureSkipVerify: insecure}
	if s.Dialing != nil {
		c.Certificates = []tls.Certificate{*s.Dialing}
	}
	return c
}

// Failure is a problem with a file.
type Failure struct {
	Path  string
	Err   error     // names the file
	Since time.Time // when the loader first found the file, or its pair, in this state
}

// Loader follows the changes of files. It is safe for concurrent use.
type Loader struct {
	files   Files
	options Options

	mu    sync.Mutex
	parts []*part
	set   *Set
}

// part is a group of files that switch together.
type part struct {
	files []*file
	// load stores the files' content in the set, unless it returns an error other than
	// ErrIncomplete. The error is about path.
	load             func(*Set) (path string, err error)
	failure, warning Failure // Err is nil if there is none
}

// New loads all files. It returns an error if any file can't be loaded.
func New(files Files, options Options) (*Loader, error) {
	if (files.Cert == "") != (files.Key == "") || (files.ClientCert == "") != (files.ClientKey == "") {
		return nil, errors.New("a certificate and its key must be given together")
	}
	if options.Now == nil {
		options.Now = time.Now
	}
	options.Log = cmp.Or(options.Log, slog.New(slog.DiscardHandler))
	l := &Loader{files: files, options: options}
	l.addPair(files.Cert, files.Key, func(s *Set, pair *tls.Certificate) { s.Pair = pair })
	l.addPair(files.ClientCert, files.ClientKey, func(s *Set, pair *tls.Certificate) { s.Dialing = pair })
	l.addCAs()
	l.addRevocations()
	if failures := l.Current().Failures; len(failures) > 0 {
		return nil, failures[0].Err
	}
	return l, nil
}

func (l *Loader) addPair(certPath, keyPath string, store func(*Set, *tls.Certificate)) {
	if certPath == "" {
		return
	}
	certFile, keyFile := &file{path: certPath, bytesMax: fileBytesMax}, &file{path: keyPath, bytesMax: fileBytesMax}
	l.parts = append(l.parts, &part{files: []*file{certFile, keyFile}, load: func(s *Set) (string, error) {
		chain, loss := parseFile(certFile, "certificate", parseForEitherSide)
		if len(chain) == 0 {
			return certPath, loss
		}
		key, err := parseFile(keyFile, "key", parseKey)
		if err != nil {
			return keyPath, err
		}
		pair := newPair(chain, key)
		switch {
		case pair == nil && loss != nil:
			err = fmt.Errorf("private key does not match any usable certificate (%s)", loss.Error())
		case pair == nil:
			err = errors.New("tls: private key does not match public key")
		case l.options.Accept != nil:
			err = l.options.Accept(pair.Leaf)
		}
		if err != nil {
			return certPath, fmt.Errorf("certificate %s with key %s: %w", certPath, keyPath, err)
		}
		store(s, pair)
		return certPath, loss
	}})
}

func (l *Loader) addCAs() {
	if l.files.CA == "" {
		return
	}
	f := &file{path: l.files.CA, bytesMax: fileBytesMax}
	l.parts = append(l.parts, &part{files: []*file{f}, load: func(s *Set) (string, error) {
		cas, err := parseFile(f, "trusted CA", func(content []byte) ([]*x509.Certificate, error) {
			return parseCertificates(content, !l.options.Lenient)
		})
		if len(cas) > 0 {
			s.CAs, s.Pool = cas, x509.NewCertPool()
			for _, ca := range cas {
				s.Pool.AddCert(ca)
			}
		}
		return f.path, err
	}})
}

func (l *Loader) addRevocations() {
	if l.files.CRL == "" {
		return
	}
	f := &file{path: l.files.CRL, bytesMax: listBytesMax}
	l.parts = append(l.parts, &part{files: []*file{f}, load: func(s *Set) (string, error) {
		revoked, err := parseFile(f, "revocation list", func(content []byte) (*Revocations, error) {
			return parseRevocations(content, s.CAs...)
		})
		s.Revoked = cmp.Or(revoked, s.Revoked)
		return f.path, err
	}})
}

// Current checks the files and returns the content in use. It returns the same pointer until a
// file changes.
func (l *Loader) Current() *Set {
	l.mu.Lock()
	defer l.mu.Unlock()
	var next *Set
	for _, p := range l.parts {
		changed := false
		for _, f := range p.files {
			changed = f.refresh() || changed
		}
		retry := next != nil && p.failure.Err != nil // a revocation list may have arrived before its CA
		if !changed && !retry {
			continue
		}
		if next == nil {
			next = new(*cmp.Or(l.set, &Set{}))
		}
		l.reload(p, next)
	}
	if next != nil {
		l.set = l.complete(next)
	}
	if l.set == nil { // there are no files
		l.set = &Set{}
	}
	return l.set
}

// reload loads a changed part into next, and logs the result. A failure is logged again only if its
// cause changes. New returns the failures of the first load instead.
func (l *Loader) reload(p *part, next *Set) {
	path, err := p.load(next)
	before, running := p.failure, l.set != nil
	if err != nil && !errors.Is(err, ErrIncomplete) {
		p.failure = Failure{path, err, cmp.Or(before.Since, l.options.Now())}
		if running && err.Error() != fmt.Sprint(before.Err) {
			l.options.Log.Warn("cannot reload the changed TLS files; still using the previous files", "file", path, "error", err.Error())
		}
		return
	}
	since := cmp.Or(p.warning.Since, l.options.Now())
	p.failure, p.warning = Failure{}, Failure{}
	if running {
		fields := []any{"file", path, "cert-file", l.files.Cert, "trusted-ca-file", l.files.CA, "crl-file", l.files.CRL}
		if next.Pair != nil {
			fields = append(fields, "not-after", next.Pair.Leaf.NotAfter)
		}
		l.options.Log.Info("reloaded the changed TLS files", fields...)
	}
	if err != nil {
		p.warning = Failure{path, err, since}
		l.options.Log.Warn("a TLS file has an unusable block; using the other blocks", "file", path, "error", err.Error())
	}
}

// complete sets the fields that depend on several parts.
func (l *Loader) complete(s *Set) *Set {
	if l.files.ClientCert == "" {
		s.Dialing = s.Pair
	}
	s.Failures, s.Warnings = nil, nil
	for _, p := range l.parts {
		if p.failure.Err != nil {
			s.Failures = append(s.Failures, p.failure)
		}
		if p.warning.Err != nil {
			s.Warnings = append(s.Warnings, p.warning)
		}
	}
	return s
}

// checkInterval is the time between the checks of Follow.
const checkInterval = 5 * time.Second

// Follow calls check at each checkInterval until stop is closed. Without it, a process that has no
// new connections would neither log a bad file nor keep a valid version that is later overwritten.
func Follow(stop <-chan struct{}, check func()) {
	for {
		select {
		case <-stop:
			return
		case <-periodic.Next(checkInterval):
			check()
		}
	}
}

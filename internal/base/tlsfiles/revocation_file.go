package tlsfiles

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"slices"
)

// RevocationFile is a file of revocation lists, as a command needs it to replace the list of one CA. The file can join
// the lists of several CAs, and no CA can sign for another. The zero value has no list.
type RevocationFile struct {
	Revocations // of all lists
	lists       []signedList
}

// signedList is one list of a file.
type signedList struct {
	Revocations
	block  block
	parsed *x509.RevocationList
}

// ReadRevocations returns a file's revocation lists. Any damaged block is an error, and so is a wrong signature on a
// list whose issuer is among cas.
func ReadRevocations(path string, cas ...*x509.Certificate) (*RevocationFile, error) {
	return read(path, listBytesMax, func(content []byte) (*RevocationFile, error) { return parseRevocationFile(content, cas) })
}

func parseRevocationFile(content []byte, cas []*x509.Certificate) (*RevocationFile, error) {
	all, err := parseRevocations(content, cas...)
	if err != nil {
		return nil, err
	}
	f := &RevocationFile{Revocations: *all}
	for _, b := range splitBlocks(content) {
		if b.is("CERTIFICATE", "KEY") {
			continue
		}
		list := signedList{Revocations: Revocations{entries: map[certificateID]bool{}}, block: b}
		if list.parsed, err = x509.ParseRevocationList(asVersion2(b.der)); err != nil {
			return nil, b.fault(err)
		}
		if err := list.add(b.der, nil); err != nil {
			return nil, b.fault(err)
		}
		f.lists = append(f.lists, list)
	}
	return f, nil
}

// Serials returns the revoked serial numbers of the CAs that have the name of ca, in ascending order.
func (f *RevocationFile) Serials(ca *x509.Certificate) (serials []*big.Int) {
	name := canonicalName(ca.Subject)
	for entry := range f.entries {
		if entry.issuer == name {
			serials = append(serials, new(big.Int).SetBytes([]byte(entry.serial)))
		}
	}
	slices.SortFunc(serials, (*big.Int).Cmp)
	return serials
}

// Includes reports whether r revokes every certificate that other revokes.
func (r *Revocations) Includes(other *Revocations) bool {
	for entry := range other.entries {
		if !r.entries[entry] {
			return false
		}
	}
	return true
}

// HasListOf reports whether the CA has signed one of the lists.
func (f *RevocationFile) HasListOf(ca *x509.Certificate) bool {
	return slices.ContainsFunc(f.lists, func(l signedList) bool { return l.parsed.CheckSignatureFrom(ca) == nil })
}

// Encode returns the lists, without the file's other blocks.
func (f *RevocationFile) Encode() []byte { return encodeLists(f.lists) }

// ReplaceList returns the content of a file in which der, a list with the Serials of ca from all files, replaces the
// lists of ca. All other lists stay unchanged. A list is omitted only if an earlier file has that list, or a later
// version of that list.
func ReplaceList(ca *x509.Certificate, der []byte, files ...*RevocationFile) []byte {
	var kept []signedList
	for _, f := range files {
		earlier := kept
		for _, list := range f.lists {
			if !list.concernsOnly(ca) && !slices.ContainsFunc(earlier, list.isCoveredBy) {
				kept = append(kept, list)
			}
		}
	}
	return encodeLists(slices.Insert(kept, 0, signedList{block: block{der: der}}))
}

// concernsOnly reports whether the list, and each entry, has the name of ca as its issuer. Entries apply by that name, so
// ca can take over the entries of its predecessor in a rotation.
func (l signedList) concernsOnly(ca *x509.Certificate) bool {
	name := canonicalName(ca.Subject)
	for entry := range l.entries {
		if entry.issuer != name {
			return false
		}
	}
	return canonicalName(l.parsed.Issuer) == name
}

func (l signedList) isCoveredBy(other signedList) bool {
	sameIssuer := bytes.Equal(l.parsed.RawIssuer, other.parsed.RawIssuer) && bytes.Equal(l.parsed.AuthorityKeyId, other.parsed.AuthorityKeyId)
	return sameIssuer && other.Includes(&l.Revocations)
}

// encodeLists writes a single list in DER, the only form that etcd reads. Lists that were joined in PEM stay in PEM,
// because a file can't mix the two forms, and its owner may append another list.
func encodeLists(lists []signedList) (content []byte) {
	inPEM := len(lists) > 1 && slices.ContainsFunc(lists, func(l signedList) bool { return l.block.label != "" })
	for _, list := range lists {
		encoded := list.block.der
		if inPEM {
			encoded = pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: encoded})
		}
		content = append(content, encoded...)
	}
	return content
}

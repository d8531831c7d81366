package mvcc

import "hash/crc32"

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// partCRC is the CRC-32C of a byte string, in a form that can be appended to the CRC of another string without the
// bytes. A CRC is a polynomial over GF(2), modulo the generator. For a string B of n bytes,
//
//	crc(A B) = crc(A) · x^(8n) + crc(B)
//
// As in package crc32, the highest bit is the coefficient of x^0. The zero value is an unknown CRC.
type partCRC struct {
	sum   uint32
	shift uint32 // x^(8n), which is never 0
}

const (
	polynomialOne  = 1 << 31
	polynomialByte = polynomialOne >> 8 // x^8
)

var emptyCRC = partCRC{shift: polynomialOne}

// newPartCRC returns the partCRC of a string with the given CRC and length.
func newPartCRC(sum uint32, bytes int) partCRC {
	p := partCRC{sum: sum, shift: polynomialOne}
	for power := uint32(polynomialByte); bytes > 0; bytes /= 2 {
		if bytes%2 == 1 {
			p.shift = multiply(p.shift, power)
		}
		power = multiply(power, power)
	}
	return p
}

func (p partCRC) known() bool { return p.shift != 0 }

// after returns the CRC of a string whose CRC is sum, followed by p's string.
func (p partCRC) after(sum uint32) uint32 { return multiply(sum, p.shift) ^ p.sum }

// then returns the partCRC of p's string followed by q's.
func (p partCRC) then(q partCRC) partCRC {
	return partCRC{sum: q.after(p.sum), shift: multiply(p.shift, q.shift)}
}

// multiply returns the product of two polynomials, modulo the generator.
func multiply(a, b uint32) (product uint32) {
	for ; a != 0; a <<= 1 {
		product ^= b & -(a >> 31)
		b = b>>1 ^ crc32.Castagnoli&-(b&1)
	}
	return product
}

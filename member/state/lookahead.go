package state

import "github.com/holdfast-db/holdfast/mvcc"

// lookaheadMax is the number of commands that are decoded before the first of them runs.
const lookaheadMax = 32

// lookahead holds the next commands of an entry in decoded form, so that the store can prefetch their keys together.
// It is empty between entries, and is not part of the replicated state.
type lookahead struct {
	decoder  decoder
	commands []decoded
	keys     [][]byte // at most one for each command
	fetched  byte     // sum of the bytes that prefetch has read, so that the compiler can't remove the reads
}

type decoded struct {
	Encoded
	body Body
}

// fill decodes up to lookaheadMax commands of the batch. After an error, l holds the commands before the error.
func (l *lookahead) fill(batch *Batch) error {
	l.prefetch(batch.r.b)
	for len(l.commands) < lookaheadMax {
		if !batch.Next() {
			return batch.Err()
		}
		body, err := l.decoder.decode(batch.Command.Body)
		if err != nil {
			return err
		}
		l.commands = append(l.commands, decoded{batch.Command, body})
		if key := firstKey(body); key != nil {
			l.keys = append(l.keys, key)
		}
	}
	return nil
}

// prefetch loads the start of data into the CPU cache. The entry has waited for a sync, and decoding would miss the cache
// once per command, because the length of each command gives the position of the next.
func (l *lookahead) prefetch(data []byte) {
	const cacheLine, bytesMax = 64, 12 << 10
	var sum byte
	for at := 0; at < min(len(data), bytesMax); at += cacheLine {
		sum += data[at]
	}
	l.fetched = sum
}

// reset empties l, and drops all references to the entry.
func (l *lookahead) reset() {
	l.decoder.reset()
	clear(l.commands)
	clear(l.keys)
	l.commands, l.keys = l.commands[:0], l.keys[:0]
}

// firstKey returns the key that a command looks up first, or nil. A typical transaction writes the key that it compares.
func firstKey(body Body) []byte {
	switch b := body.(type) {
	case *mvcc.PutRequest:
		return b.Key
	case *mvcc.DeleteRangeRequest:
		return b.Key
	case *mvcc.TxnRequest:
		if len(b.Compare) > 0 {
			return b.Compare[0].Key
		}
	}
	return nil
}

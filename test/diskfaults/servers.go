package diskfaults

const oursName, theirsName = "Holdfast", "etcd"

// server is one of the two stores.
type server struct {
	Name string
	// segmentBytes is the size of a file of its log.
	segmentBytes int64
	records      func(walDir string) ([]record, error)
	// lengthAt is the offset of a record's length, which is a little-endian number of lengthBytes bytes.
	lengthAt, lengthBytes int64
	flags                 map[string]string
}

func holdfast() *server {
	return &server{Name: oursName, segmentBytes: 16 << 20, records: holdfastRecords, lengthAt: 28, lengthBytes: 4,
		// Otherwise the log before a snapshot would stay for some time, and a lost snapshot cost nothing.
		flags: map[string]string{"snapshot-catchup-entries": "1"}}
}

func etcd() *server {
	// The eighth byte of the length is that of the padding.
	return &server{Name: theirsName, segmentBytes: 64_000_000, records: etcdRecords, lengthAt: 0, lengthBytes: 7}
}

package patroni

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// session is a connection to PostgreSQL's Unix socket, which needs no password. It implements the simple query flow of
// https://www.postgresql.org/docs/15/protocol.html, so that the module needs no driver.
type session struct {
	conn   net.Conn
	reader *bufio.Reader
}

func connect(socket string) (*session, error) {
	conn, err := net.Dial("unix", socket)
	if err != nil {
		return nil, err
	}
	s := &session{conn, bufio.NewReader(conn)}
	_, err = s.exchange("", "\x00\x03\x00\x00user\x00postgres\x00\x00")
	if err != nil {
		conn.Close()
		return nil, err
	}
	return s, nil
}

// query returns the first column of each row. A nil error means that PostgreSQL acknowledged the commit.
func (s *session) query(sql string) ([]string, error) {
	return s.exchange("Q", sql+"\x00")
}

// exchange sends a message, and reads the response up to ReadyForQuery or an error. An error ends the session's use.
func (s *session) exchange(kind, body string) (rows []string, err error) {
	_ = s.conn.SetDeadline(time.Now().Add(poll.Limit)) // a closed connection also fails the write
	message := binary.BigEndian.AppendUint32([]byte(kind), uint32(4+len(body)))
	if _, err := s.conn.Write(append(message, body...)); err != nil {
		return nil, err
	}
	for {
		kind, body, err := s.receive()
		switch {
		case err != nil:
			return nil, err
		case kind == 'E':
			return nil, errors.New(strings.ReplaceAll(string(body), "\x00", " "))
		case kind == 'D':
			length := max(0, int32(binary.BigEndian.Uint32(body[2:]))) // NULL has the length -1
			rows = append(rows, string(body[6:6+length]))
		case kind == 'Z':
			return rows, nil
		}
	}
}

func (s *session) receive() (kind byte, body []byte, err error) {
	var header [5]byte
	if _, err := io.ReadFull(s.reader, header[:]); err != nil {
		return 0, nil, err
	}
	body = make([]byte, binary.BigEndian.Uint32(header[1:])-4)
	_, err = io.ReadFull(s.reader, body)
	return header[0], body, err
}

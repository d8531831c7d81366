package console

import (
	"cmp"
	"encoding/json"
	"net"
	"strings"
)

// registrationBytesMax bounds the values that are searched for an address.
const registrationBytesMax = 16 << 10

// addressOf returns the address in a service's registration, or "" unless the value is a JSON object with a usual field.
func addressOf(value []byte) string {
	if len(value) > registrationBytesMax {
		return ""
	}
	var r struct {
		Addr, Address, Host, IP, URL, Endpoint string
		Endpoints                              []string
		Port                                   json.Number
	}
	_ = json.Unmarshal(value, &r) // a field of another type stays empty
	host := cmp.Or(r.Addr, r.Address, r.Host, r.IP)
	if host != "" && r.Port != "" && (!strings.Contains(host, ":") || net.ParseIP(host) != nil) {
		host = net.JoinHostPort(host, r.Port.String())
	}
	return excerpt([]byte(cmp.Or(host, r.URL, r.Endpoint, strings.Join(r.Endpoints, ", "))))
}

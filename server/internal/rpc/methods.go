package rpc

import (
	"fmt"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// method is one method of a registered service. Either unary or stream is set.
type method struct {
	path    string
	service any
	unary   *grpc.MethodDesc
	stream  *grpc.StreamDesc
	begin   Begin // nil if the method has no direct calls
}

// manyRequests reports whether the method is client-streaming. The handler of any other method starts only after the
// request has arrived.
func (m *method) manyRequests() bool { return m.stream != nil && m.stream.ClientStreams }

// RegisterService implements grpc.ServiceRegistrar, so that generated code can register services as it does with
// grpc-go.
func (s *Server) RegisterService(desc *grpc.ServiceDesc, service any) {
	info := grpc.ServiceInfo{Metadata: desc.Metadata}
	add := func(name string, m *method) {
		m.path, m.service = "/"+desc.ServiceName+"/"+name, service
		s.methods[m.path] = m
		i := grpc.MethodInfo{Name: name}
		if m.stream != nil {
			i.IsClientStream, i.IsServerStream = m.stream.ClientStreams, m.stream.ServerStreams
		}
		info.Methods = append(info.Methods, i)
	}
	for i := range desc.Methods {
		add(desc.Methods[i].MethodName, &method{unary: &desc.Methods[i]})
	}
	for i := range desc.Streams {
		add(desc.Streams[i].StreamName, &method{stream: &desc.Streams[i]})
	}
	s.info[desc.ServiceName] = info
}

// GetServiceInfo describes the registered services, by name.
func (s *Server) GetServiceInfo() map[string]grpc.ServiceInfo { return s.info }

// find returns the method for a path, or the status that grpc-go returns for an unknown method.
func (s *Server) find(path string) (*method, *status.Status) {
	if m := s.methods[path]; m != nil {
		return m, nil
	}
	slash := strings.LastIndexByte(path, '/')
	if slash <= 0 || path[0] != '/' {
		return nil, status.New(codes.Unimplemented, fmt.Sprintf("malformed method name: %q", path))
	}
	service, name := path[1:slash], path[slash+1:]
	if _, known := s.info[service]; !known {
		return nil, status.New(codes.Unimplemented, "unknown service "+service)
	}
	return nil, status.Newf(codes.Unimplemented, "unknown method %s for service %s", name, service)
}

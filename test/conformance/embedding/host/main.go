// Command host prints the Go package that the global registry has for a protobuf name. The test builds it with and
// without etcd's server module: a test binary lacks the build information that package protoreg reads.
package main

import (
	"fmt"
	"log"
	"reflect"

	"google.golang.org/protobuf/reflect/protoregistry"

	_ "github.com/holdfast-db/holdfast/server"
)

func main() {
	if _, err := protoregistry.GlobalFiles.FindDescriptorByName("v3electionpb.Election"); err != nil {
		log.Fatal(err)
	}
	message, err := protoregistry.GlobalTypes.FindMessageByName("v3lockpb.LockRequest")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Print(reflect.TypeOf(message.Zero().Interface()).Elem().PkgPath())
}

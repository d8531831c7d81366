package conn

import (
	"context"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/base/pki"
	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// A request keeps the TLS files of its start. A check with newer files would find no fault, and leave that request
// waiting for its whole timeout. Only a Reloading client gets the newer files.
func TestCheckUsesTheTLSFilesOfTheRequest(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.EnableHTTP2 = true
	server.StartTLS()
	defer server.Close()
	otherCA, err := pki.NewAuthority("other", time.Now(), time.Hour)
	must(err)
	other, err := otherCA.Pair()
	must(err)
	files := TLSFlags{CACert: filepath.Join(t.TempDir(), "ca.crt")}
	must(pki.Replace(files.CACert, other.Cert, 0o600))
	old, err := files.Config()
	must(err)

	must(pki.Replace(files.CACert, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))
	poll.Until(t, "the new CA to be loaded", func() bool { return Latest(old) != old })
	check := new(Flags).CheckEndpoints(t.Context(), old, []string{server.URL}, true)
	defer check.Stop()
	<-check.looked
	if cause := context.Cause(check.Context); cause == nil || !strings.Contains(cause.Error(), "isn't signed by a trusted CA") {
		t.Errorf("the request's context has the cause %v, want the fault of the old CA", cause)
	}

	reloading := new(Flags).CheckReloading(t.Context(), clientv3.Config{TLS: old, Endpoints: []string{server.URL}})
	defer reloading.Stop()
	<-reloading.looked
	if cause := context.Cause(reloading.Context); cause != nil {
		t.Errorf("the check canceled a request that reconnects with the new CA: %v", cause)
	}
}

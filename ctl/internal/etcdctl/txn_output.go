package etcdctl

import (
	"fmt"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
)

type txnJSON struct {
	Header    *pb.ResponseHeader `json:"header,omitempty"`
	Succeeded bool               `json:"succeeded,omitempty"`
	Responses []responseJSON     `json:"responses,omitempty"`
}

type responseJSON struct {
	Response struct {
		Get *pb.RangeResponse       `json:"response_range,omitempty"`
		Put *pb.PutResponse         `json:"response_put,omitempty"`
		Del *pb.DeleteRangeResponse `json:"response_delete_range,omitempty"`
	}
}

// TxnOutput returns the response to a result of ReadTxn. The output has no table.
func TxnOutput(resp *pb.TxnResponse) Output {
	var simple, fields strings.Builder
	list := func(prefix string, kvs ...*mvccpb.KeyValue) {
		for _, kv := range kvs {
			fmt.Fprintf(&simple, "%s\n%s\n", kv.Key, kv.Value)
			fields.WriteString(KeyFields(prefix, kv))
		}
	}
	verdict := "FAILURE\n"
	if resp.Succeeded {
		verdict = "SUCCESS\n"
	}
	simple.WriteString(verdict)
	fields.WriteString(HeaderFields(resp.Header) + Fields("Succeeded", resp.Succeeded))
	document := txnJSON{resp.Header, resp.Succeeded, make([]responseJSON, len(resp.Responses))}
	for i, op := range resp.Responses {
		r := &document.Responses[i].Response
		r.Get = op.GetResponseRange()
		r.Put = op.GetResponsePut()
		r.Del = op.GetResponseDeleteRange()
		simple.WriteString("\n")
		switch {
		case r.Get != nil:
			fields.WriteString(HeaderFields(r.Get.Header))
			list("", r.Get.Kvs...)
			fields.WriteString(Fields("More", r.Get.More, "Count", r.Get.Count))
		case r.Put != nil:
			simple.WriteString("OK\n")
			fields.WriteString(HeaderFields(r.Put.Header))
			if r.Put.PrevKv != nil {
				list("Prev", r.Put.PrevKv)
			}
		case r.Del != nil:
			fmt.Fprintln(&simple, r.Del.Deleted)
			fields.WriteString(HeaderFields(r.Del.Header) + Fields("Deleted", r.Del.Deleted))
			list("Prev", r.Del.PrevKvs...)
		}
	}
	return Output{JSON: document, Simple: simple.String(), Fields: fields.String()}
}

// KeyFields returns a key-value pair in the format "fields", with a prefix before each name.
func KeyFields(prefix string, kv *mvccpb.KeyValue) string {
	return Fields(prefix+"Key", kv.Key, prefix+"CreateRevision", kv.CreateRevision, prefix+"ModRevision", kv.ModRevision,
		prefix+"Version", kv.Version, prefix+"Value", kv.Value, prefix+"Lease", kv.Lease)
}

import com.google.protobuf.ByteString;
import io.etcd.jetcd.api.KVGrpc;
import io.etcd.jetcd.api.PutRequest;
import io.etcd.jetcd.api.PutResponse;
import io.etcd.jetcd.api.RangeRequest;
import io.etcd.jetcd.api.WatchCreateRequest;
import io.etcd.jetcd.api.WatchGrpc;
import io.etcd.jetcd.api.WatchRequest;
import io.etcd.jetcd.api.WatchResponse;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import io.grpc.okhttp.OkHttpChannelBuilder;
import io.grpc.stub.StreamObserver;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** Calls over grpc-java's OkHttp transport against HOST:PORT. Exits with status 0, or at the first difference. */
public class Check {
    static ByteString bytes(String s) {
        return ByteString.copyFromUtf8(s);
    }

    static PutRequest put(String key, String value) {
        return PutRequest.newBuilder().setKey(bytes(key)).setValue(bytes(value)).build();
    }

    static void check(String what, Object got, Object want) {
        if (!Objects.equals(got, want)) {
            throw new AssertionError(what + ": got " + got + ", want " + want);
        }
        System.out.println("ok " + what);
    }

    static KVGrpc.KVBlockingStub kv(ManagedChannel channel) {
        return KVGrpc.newBlockingStub(channel).withDeadlineAfter(20, TimeUnit.SECONDS);
    }

    public static void main(String[] args) throws Exception {
        ManagedChannel channel = OkHttpChannelBuilder.forTarget(args[0]).usePlaintext().build();
        keys(channel);
        concurrent(channel);
        watch(channel);
        channel.shutdownNow();
    }

    static void keys(ManagedChannel channel) {
        for (String value : List.of("small", "x".repeat(1 << 20))) {
            kv(channel).put(put("key", value));
            var got = kv(channel).range(RangeRequest.newBuilder().setKey(bytes("key")).build());
            check("value of " + value.length() + " bytes", got.getKvs(0).getValue().equals(bytes(value)), true);
        }
        String status = "OK";
        try {
            kv(channel).put(put("", "v"));
        } catch (StatusRuntimeException e) {
            status = e.getMessage();
        }
        check("error", status, "INVALID_ARGUMENT: etcdserver: key is not provided");
    }

    static void concurrent(ManagedChannel channel) throws Exception {
        List<Future<PutResponse>> puts = new ArrayList<>();
        for (int i = 0; i < 500; i++) {
            puts.add(KVGrpc.newFutureStub(channel).put(put("many/" + i, "v")));
        }
        Set<Long> revisions = new HashSet<>();
        for (var put : puts) {
            revisions.add(put.get(20, TimeUnit.SECONDS).getHeader().getRevision());
        }
        check("concurrent puts", revisions.size(), puts.size());
    }

    static void watch(ManagedChannel channel) throws Exception {
        BlockingQueue<WatchResponse> responses = new LinkedBlockingQueue<>();
        var requests = WatchGrpc.newStub(channel).watch(new StreamObserver<WatchResponse>() {
            public void onNext(WatchResponse r) {
                responses.add(r);
            }

            public void onError(Throwable t) {
                System.out.println("watch ended: " + t);
            }

            public void onCompleted() {}
        });
        var create = WatchCreateRequest.newBuilder().setKey(bytes("watched"));
        requests.onNext(WatchRequest.newBuilder().setCreateRequest(create).build());
        check("watch created", responses.poll(20, TimeUnit.SECONDS).getCreated(), true);
        kv(channel).put(put("watched", "v"));
        check("watch event", responses.poll(20, TimeUnit.SECONDS).getEvents(0).getKv().getValue(), bytes("v"));
    }
}

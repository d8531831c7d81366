import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.Watch;
import io.etcd.jetcd.lease.LeaseKeepAliveResponse;
import io.etcd.jetcd.options.WatchOption;
import io.etcd.jetcd.support.Observers;
import io.vertx.core.Vertx;
import io.vertx.core.VertxOptions;
import io.vertx.core.file.FileSystemOptions;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.function.Supplier;

/** The clients of jetcd. client.go defines their work and their reports. */
public final class Clients extends Thread {
  private static final ByteSequence BEACON_KEY = ByteSequence.from("beacon", UTF_8);
  private static final ByteSequence KEY = ByteSequence.from("any", UTF_8);
  private static final long TTL_SECONDS = 10;
  private static final long DEADLINE_MS = 3000;
  private static final long ROUND_INTERVAL_MS = 1000;
  // Otherwise each client starts its own timer threads, and leaves a cache directory.
  private static final Vertx TIMERS = Vertx.vertx(new VertxOptions().setFileSystemOptions(
      new FileSystemOptions().setFileCachingEnabled(false).setClassPathResolvingEnabled(false)));

  private final int index;
  private final Client client;

  /** Arguments: the number of clients, and their comma-separated endpoints. */
  public static void main(String[] args) throws Exception {
    for (int i = 0; i < Integer.parseInt(args[0]); i++) {
      new Clients(i, args[1].split(",")).start();
    }
    System.in.read();
    System.exit(0);
  }

  private Clients(int index, String[] endpoints) {
    this.index = index;
    client = Client.builder().endpoints(endpoints).vertx(TIMERS).build();
  }

  @Override
  public void run() {
    try {
      client.getKVClient().get(KEY).get(); // a cold process takes seconds to connect
      round();
      subscribe();
      while (true) {
        round();
      }
    } catch (Exception e) {
      e.printStackTrace();
      System.exit(1);
    }
  }

  private void report(String text) {
    System.out.println(index + " " + text.replace('\n', ' '));
  }

  private void round() throws InterruptedException {
    Supplier<CompletableFuture<?>> put = () -> client.getKVClient().put(KEY, ByteSequence.EMPTY);
    CompletableFuture.allOf(request("put", put), request("put", put), request("put", put)).join();
    request("get", () -> client.getKVClient().get(KEY)).join();
    sleep(ROUND_INTERVAL_MS);
  }

  private CompletableFuture<Void> request(String kind, Supplier<CompletableFuture<?>> send) {
    String line = kind + " " + System.currentTimeMillis();
    return send.get().orTimeout(DEADLINE_MS, MILLISECONDS).handle((response, error) -> {
      report(error == null ? line : line + " " + error);
      return null;
    });
  }

  private void subscribe() throws Exception {
    var begun = new CountDownLatch(1);
    long lease = client.getLeaseClient().grant(TTL_SECONDS).get().getID();
    client.getLeaseClient().keepAlive(lease, Observers.<LeaseKeepAliveResponse>observer(response -> begun.countDown()));
    begun.await();
    var created = new CountDownLatch(1);
    client.getWatchClient().watch(BEACON_KEY, WatchOption.builder().withCreateNotify(true).build(), Watch.listener(response -> {
      created.countDown();
      response.getEvents().forEach(event -> report("saw " + event.getKeyValue().getValue()));
    }));
    created.await();
    report("lease " + lease);
  }
}

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.KeyValue;
import io.etcd.jetcd.Watch;
import io.etcd.jetcd.common.exception.ErrorCode;
import io.etcd.jetcd.common.exception.EtcdException;
import io.etcd.jetcd.kv.GetResponse;
import io.etcd.jetcd.lease.LeaseKeepAliveResponse;
import io.etcd.jetcd.op.Cmp;
import io.etcd.jetcd.op.CmpTarget;
import io.etcd.jetcd.op.Op;
import io.etcd.jetcd.options.DeleteOption;
import io.etcd.jetcd.options.GetOption;
import io.etcd.jetcd.options.PutOption;
import io.etcd.jetcd.options.WatchOption;
import io.etcd.jetcd.support.CloseableClient;
import io.etcd.jetcd.support.Observers;
import io.grpc.Status;
import io.vertx.core.Vertx;
import io.vertx.core.VertxOptions;
import io.vertx.core.file.FileSystemOptions;
import java.io.File;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Scanner;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;

/** The applications of jetcd. application.go defines the commands and reports. */
public final class Application extends Thread {
  private static final long TTL_SECONDS = 30;
  private static final long ATTEMPT_MS = 5000;
  private static final long WORK_INTERVAL_MS = 1000;
  private static final CompletableFuture<Void> PUT = new CompletableFuture<>();
  private static final CountDownLatch FINISH = new CountDownLatch(1);
  // Otherwise each client starts its own timer threads while its first lease is running out, and leaves a cache directory.
  private static final Vertx TIMERS = Vertx.vertx(new VertxOptions().setFileSystemOptions(
      new FileSystemOptions().setFileCachingEnabled(false).setClassPathResolvingEnabled(false)));

  private final String id;
  private final String use;
  private final String role;
  private final String key;
  private final Client client;
  private final CountDownLatch renewedAfterEvent = new CountDownLatch(1);
  private volatile Throwable streamError;

  private interface Work {
    void run(String name) throws Exception;
  }

  private record Session(long lease, CloseableClient keeper) {}

  /** Arguments: the password and the directory of certificates; either may be empty. */
  public static void main(String[] args) throws Exception {
    for (var commands = new Scanner(System.in); commands.hasNextLine(); ) {
      String[] words = commands.nextLine().split(" ");
      switch (words[0]) {
        case "start" -> new Application(words, args[0], args[1]).start();
        case "put" -> PUT.complete(null);
        case "finish" -> FINISH.countDown();
        default -> throw new IllegalArgumentException(words[0]);
      }
    }
    System.exit(0);
  }

  private Application(String[] words, String password, String certificates) throws IOException {
    id = words[1];
    use = words[2];
    role = words[3];
    key = words[4];
    // keepaliveTimeout is also the deadline for the first renewal of a lease.
    var builder = Client.builder().endpoints(words[5].split(",")).keepaliveTimeout(Duration.ofSeconds(TTL_SECONDS));
    if (!password.isEmpty()) {
      builder.user(bytes("app")).password(bytes(password));
    }
    if (!certificates.isEmpty()) {
      builder.authority("localhost").sslContext(tls -> tls.trustManager(new File(certificates, "ca.crt"))
          .keyManager(new File(certificates, "app.crt"), new File(certificates, "app.key")));
    }
    // A rolling restart can interrupt one call three times, and the default is two retries.
    client = builder.retryMaxAttempts(10).vertx(TIMERS).build();
  }

  @Override
  public void run() {
    try {
      switch (use) {
        case "configuration" -> configure();
        case "reload" -> watch(get(key).getHeader().getRevision() + 1);
        case "discovery" -> register();
        case "lock", "election" -> rounds(name -> takeTurn());
        case "tasks" -> work();
        default -> throw new IllegalArgumentException(use);
      }
      report("ready");
      report("done");
    } catch (Exception e) {
      report("stopped request: " + describe(e));
    }
  }

  private void report(String text) {
    System.out.println(id + " " + text.replace('\n', ' '));
  }

  /** Ends the application with a last report. */
  private void exit(String text) {
    report(text);
    interrupt();
  }

  private static String describe(Throwable error) {
    while (error != null && error.getCause() != null) {
      error = error.getCause();
    }
    return String.valueOf(error).replace("io.grpc.StatusRuntimeException: ", "");
  }

  /** Calls work at intervals, and a last time after the command finish. */
  private void rounds(Work work) throws Exception {
    boolean last = false;
    for (int n = 0; !last; n++) {
      last = FINISH.getCount() == 0;
      work.run(id + "-" + n);
      report("ready");
      FINISH.await(WORK_INTERVAL_MS, MILLISECONDS);
    }
  }

  /** Sends an idempotent request until its outcome is known, as the manual's examples do. */
  private static <T> T repeat(Supplier<CompletableFuture<T>> request) throws Exception {
    for (; ; sleep(100)) {
      try {
        return request.get().get(ATTEMPT_MS, MILLISECONDS);
      } catch (ExecutionException | TimeoutException e) {
        if (!unknownOutcome(e)) {
          throw e;
        }
      }
    }
  }

  private static boolean unknownOutcome(Throwable e) {
    return e != null && (e instanceof TimeoutException || e instanceof IOException
        || Status.fromThrowable(e).getCode() == Status.Code.UNAVAILABLE
        || e instanceof EtcdException known && known.getErrorCode() == ErrorCode.UNAVAILABLE
        || unknownOutcome(e.getCause()));
  }

  private static ByteSequence bytes(String text) {
    return ByteSequence.from(text, UTF_8);
  }

  private static Cmp createdAt(String key, long revision) {
    return new Cmp(bytes(key), Cmp.Op.EQUAL, CmpTarget.createRevision(revision));
  }

  private static Op put(String key, String value, long lease) {
    return Op.put(bytes(key), bytes(value), PutOption.builder().withLeaseId(lease).build());
  }

  private GetResponse get(String prefix) throws Exception {
    return repeat(() -> client.getKVClient().get(bytes(prefix), GetOption.builder().isPrefix(true).build()));
  }

  private boolean commit(List<Cmp> conditions, Op... ops) throws Exception {
    return repeat(() -> client.getKVClient().txn().If(conditions.toArray(Cmp[]::new)).Then(ops).commit()).isSucceeded();
  }

  /** Opens one watch. jetcd reports every error, but completes the listener only when it gives up. */
  private void watch(long from) throws InterruptedException {
    report("watching " + from);
    var created = new CountDownLatch(1);
    var option = WatchOption.builder().isPrefix(true).withRevision(from).withCreateNotify(true).build();
    client.getWatchClient().watch(bytes(key), option, Watch.listener(response -> {
      if (response.isCreatedNotify()) {
        created.countDown();
        return;
      }
      var line = new StringBuilder("saw " + response.getHeader().getRevision());
      for (var event : response.getEvents()) {
        line.append(" " + event.getKeyValue().getModRevision() + "=" + event.getKeyValue().getValue());
      }
      report(line.toString());
    }, error -> streamError = error, () -> exit("stopped watch: " + describe(streamError))));
    created.await();
  }

  /** Returns a new lease that the library keeps alive. */
  private Session session() throws Exception {
    long lease = repeat(() -> client.getLeaseClient().grant(TTL_SECONDS)).getID();
    report("lease " + lease);
    return new Session(lease, client.getLeaseClient().keepAlive(lease, Observers.<LeaseKeepAliveResponse>builder()
        .onNext(response -> {
          if (FINISH.getCount() == 0) {
            renewedAfterEvent.countDown();
          }
        })
        .onError(error -> {
          streamError = error;
          // A waiter relies on the result of its call, and a holder on fencing.
          if (use.equals("discovery") && error instanceof EtcdException known && known.getErrorCode() == ErrorCode.NOT_FOUND) {
            exit("lost the lease: " + describe(error));
          }
        })
        .onCompleted(() -> exit("lost the lease: " + describe(streamError)))
        .build()));
  }

  private void configure() throws Exception {
    watch(1);
    var sent = PUT.thenCompose(command -> client.getKVClient().put(bytes("once/" + id), bytes("")));
    rounds(name -> {
      String version = "config-history/" + name;
      commit(List.of(createdAt(version, 0)), put(key, name, 0), put(version, id, 0));
      report("wrote " + version);
    });
    if (PUT.isDone()) {
      await("put", sent);
      report("wrote once/" + id);
    }
  }

  /** Waits for a call that only the library may repeat. */
  private <T> T await(String call, CompletableFuture<T> result) throws Exception {
    try {
      return result.get();
    } catch (ExecutionException e) {
      report("stopped " + call + ": " + describe(e));
      throw e;
    }
  }

  private void register() throws Exception {
    long lease = session().lease();
    watch(1);
    commit(List.of(createdAt(key + id, 0)), put(key + id, id, lease));
    report("wrote " + key + id);
    report("ready");
    renewedAfterEvent.await();
  }

  private void takeTurn() throws Exception {
    Session session = session();
    if (use.equals("lock")) {
      var own = await("acquire", client.getLockClient().lock(bytes(key), session.lease())).getKey();
      hold(own.toString());
      repeat(() -> client.getLockClient().unlock(own));
    } else {
      var own = await("acquire", client.getElectionClient().campaign(bytes(key), session.lease(), bytes(id))).getLeader();
      hold(own.getKey().toString());
      repeat(() -> client.getElectionClient().resign(own));
    }
    session.keeper().close();
  }

  /** Makes fenced writes: two in a busy application, and otherwise until the event is over. */
  private void hold(String own) throws Exception {
    GetResponse read = repeat(() -> client.getKVClient().get(bytes(own)));
    report("acquired " + read.getHeader().getRevision());
    long token = read.getKvs().isEmpty() ? -1 : read.getKvs().get(0).getCreateRevision();
    Work write = name -> {
      if (!commit(List.of(createdAt(own, token)), put("fenced/" + key, Long.toString(token), 0))) {
        exit("lost the key");
      }
    };
    write.run("");
    if (role.equals("busy")) {
      sleep(WORK_INTERVAL_MS / 2);
      write.run("");
    } else {
      rounds(write);
    }
  }

  /** Adds tasks, and competes for the tasks of all workers. */
  private void work() throws Exception {
    long lease = session().lease();
    rounds(name -> {
      runTask(lease);
      commit(List.of(createdAt(key + name, 0), createdAt("results/" + name, 0)), put(key + name, "", 0));
      report("wrote " + key + name);
    });
    while (runTask(lease) > 0) {
      sleep(100);
    }
  }

  /** Tries to claim and complete a random task, and returns the number of pending tasks. */
  private int runTask(long lease) throws Exception {
    List<KeyValue> pending = get(key).getKvs();
    if (!pending.isEmpty()) {
      KeyValue task = pending.get((int) (Math.random() * pending.size()));
      String name = task.getKey().toString().substring(key.length());
      String claim = "claims/" + name;
      commit(List.of(createdAt(claim, 0), createdAt(key + name, task.getCreateRevision())), put(claim, id, lease));
      commit(List.of(new Cmp(bytes(claim), Cmp.Op.EQUAL, CmpTarget.value(bytes(id)))), put("results/" + name, id, 0),
          Op.delete(bytes(claim), DeleteOption.DEFAULT), Op.delete(task.getKey(), DeleteOption.DEFAULT));
    }
    return pending.size();
  }
}

package dev.holdfast.examples;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.ClientBuilder;
import io.etcd.jetcd.common.exception.ErrorCode;
import io.etcd.jetcd.common.exception.EtcdException;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.logging.Level;
import java.util.logging.Logger;
import javax.net.ssl.SSLException;

/**
 * What the examples share: how they open a client, and how they handle requests with an unclear outcome.
 *
 * <p>A request to a replicated store has three outcomes: done, refused, and unclear. Unclear means that the leader or
 * the network failed after the request was sent: it may have been done. {@link #retry} repeats such a request, so it
 * must do no harm when it is done twice; each example says why its requests don't.
 */
final class Connect {
  /** Hides gRPC's messages. The field keeps the logger, and with it the level, from being garbage-collected. */
  private static final Logger GRPC = Logger.getLogger("io.grpc");

  static {
    GRPC.setLevel(Level.WARNING);
  }

  private Connect() {}

  /** The deadline of one request. An election takes one to two seconds. */
  static final Duration ATTEMPT = Duration.ofSeconds(4);

  /** The deadline of a write. It passes before {@link #await} gives up. */
  private static final Duration WRITE = ATTEMPT.minusMillis(500);

  /** The addresses of the members: the first argument, or $ENDPOINTS, or a server on this machine. */
  static String[] endpoints(String[] args) {
    String otherwise = System.getenv().getOrDefault("ENDPOINTS", "http://localhost:2379");
    return (args.length > 0 ? args[0] : otherwise).split(",");
  }

  static Client client(String[] args) throws SSLException {
    ClientBuilder builder = Client.builder()
        .endpoints(endpoints(args))
        .connectTimeout(Duration.ofSeconds(5))
        .keepaliveTime(Duration.ofSeconds(5))
        .keepaliveTimeout(Duration.ofSeconds(2))
        .waitForReady(false) // fail while no member is reachable, and report a failed handshake
        .interceptor(new WriteDeadline()); // canceling a future doesn't stop its request
    String dir = System.getenv("TLS_DIR");
    if (dir != null) {
      builder.sslContext(tls -> tls
          .trustManager(new File(dir, "ca.crt"))
          .keyManager(new File(dir, "client.crt"), new File(dir, "client.key")));
    }
    String user = System.getenv("LOGIN_USER");
    if (user != null) {
      builder.user(bytes(user)).password(bytes(System.getenv("LOGIN_PASSWORD")));
    }
    return builder.build();
  }

  static ByteSequence bytes(String text) {
    return ByteSequence.from(text, StandardCharsets.UTF_8);
  }

  /** Waits for an answer, but not longer than ATTEMPT. */
  static <T> T await(CompletableFuture<T> answer) throws Exception {
    try {
      return answer.get(ATTEMPT.toMillis(), TimeUnit.MILLISECONDS);
    } catch (ExecutionException e) {
      throw e.getCause() instanceof Exception cause ? cause : e;
    } finally {
      answer.cancel(true);
    }
  }

  /** Gives each write a deadline, after which gRPC doesn't send it. A write can wait while a connection is being made. */
  private static final class WriteDeadline implements ClientInterceptor {
    private static final Set<String> WRITES = Set.of("Put", "DeleteRange", "Txn");

    @Override
    public <Q, R> ClientCall<Q, R> interceptCall(MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
      if (WRITES.contains(method.getBareMethodName())) {
        options = options.withDeadlineAfter(WRITE.toMillis(), TimeUnit.MILLISECONDS);
      }
      return next.newCall(method, options);
    }
  }

  /** Calls attempt until its outcome is clear. It must do no harm when its requests are done twice. */
  static <T> T retry(Callable<T> attempt) throws Exception {
    for (long wait = 50; ; wait = Math.min(2 * wait, 1000)) {
      try {
        return attempt.call();
      } catch (Exception e) {
        if (!unclear(e)) {
          throw e;
        }
        Thread.sleep(wait);
      }
    }
  }

  /** Revokes a lease, which deletes its keys. If that fails, the lease runs out by itself. */
  static void end(Client client, long lease) throws InterruptedException {
    try {
      await(client.getLeaseClient().revoke(lease));
    } catch (InterruptedException e) {
      throw e;
    } catch (Exception e) {
      // The lease has run out, or will.
    }
  }

  /** Reports whether a request that failed with this error may have been done nevertheless. */
  static boolean unclear(Exception e) {
    if (e instanceof TimeoutException) {
      return true;
    }
    for (Throwable cause = e; cause != null; cause = cause.getCause()) {
      if (cause instanceof IOException) { // a connection that breaks during a request ends it with the code UNKNOWN
        return true;
      }
    }
    if (e instanceof StatusRuntimeException raw) { // some calls do not wrap it
      Status.Code code = raw.getStatus().getCode();
      return code == Status.Code.UNAVAILABLE || code == Status.Code.DEADLINE_EXCEEDED;
    }
    return e instanceof EtcdException known
        && (known.getErrorCode() == ErrorCode.UNAVAILABLE || known.getErrorCode() == ErrorCode.DEADLINE_EXCEEDED);
  }
}

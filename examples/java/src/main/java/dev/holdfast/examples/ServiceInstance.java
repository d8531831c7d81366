package dev.holdfast.examples;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.lease.LeaseKeepAliveResponse;
import io.etcd.jetcd.options.PutOption;
import io.etcd.jetcd.support.CloseableClient;
import io.etcd.jetcd.support.Observers;
import java.util.concurrent.CountDownLatch;

/**
 * A service that stays registered while it runs, with the key {@code services/NAME/ADDRESS} and a lease that it renews.
 *
 * <p>If the process is killed, the lease runs out after the TTL and the key is deleted. If it is stopped, it revokes the
 * lease, which deletes the key at once. If it was suspended or cut off for longer than the TTL, its renewals end with an
 * error, and it registers again.
 */
public final class ServiceInstance {
  private static final long TTL_SECONDS = 5;

  private final Client client;
  private final ByteSequence key;
  private final ByteSequence address;
  private volatile long lease;
  private volatile CloseableClient keeper;
  private volatile boolean leaving;

  private ServiceInstance(Client client, String service, String address) {
    this.client = client;
    this.key = Connect.bytes("services/" + service + "/" + address);
    this.address = Connect.bytes(address);
  }

  /** Arguments: endpoints, name of the service, address to register. */
  public static void main(String[] args) throws Exception {
    String service = args.length > 1 ? args[1] : "service1";
    String address = args.length > 2 ? args[2] : "192.168.0.1:8080";
    Client client = Connect.client(args);
    ServiceInstance instance = new ServiceInstance(client, service, address);
    Runtime.getRuntime().addShutdownHook(new Thread(instance::leave));
    while (!instance.leaving) {
      CountDownLatch lost = instance.enter();
      System.out.println("Registered " + address + " as " + service);
      lost.await();
      instance.keeper.close();
      System.out.println("The lease was lost; registering again");
    }
  }

  /** Registers. Both requests may be repeated: a second lease runs out unused, and a second put changes nothing. */
  private CountDownLatch enter() throws Exception {
    lease = Connect.retry(() -> Connect.await(client.getLeaseClient().grant(TTL_SECONDS)).getID());
    PutOption bound = PutOption.builder().withLeaseId(lease).build();
    Connect.retry(() -> Connect.await(client.getKVClient().put(key, address, bound)));

    CountDownLatch lost = new CountDownLatch(1);
    keeper = client.getLeaseClient().keepAlive(lease, Observers.<LeaseKeepAliveResponse>builder()
        .onError(error -> lost.countDown())
        .onCompleted(lost::countDown)
        .build());
    return lost;
  }

  /** Removes the registration. */
  private void leave() {
    leaving = true;
    try {
      if (keeper != null) { // a stop can come between the put and the first renewal
        keeper.close();
      }
      Connect.await(client.getLeaseClient().revoke(lease));
      System.out.println("Signed off");
    } catch (Exception e) {
      System.out.println("Could not sign off, so the registration expires after its TTL: " + e.getMessage());
    }
  }
}

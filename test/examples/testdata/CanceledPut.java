package dev.holdfast.examples;

import io.etcd.jetcd.Client;

/** Gives up a put during an outage, and writes another key once the outage has ended. */
public final class CanceledPut {
  private CanceledPut() {}

  public static void main(String[] args) throws Exception {
    try (Client client = Connect.client(args)) {
      try {
        Connect.await(client.getKVClient().put(Connect.bytes("/app/canceled"), Connect.bytes("late")));
      } catch (Exception e) {
        System.out.println("gave up: " + e);
      }
      Connect.retry(() -> Connect.await(client.getKVClient().put(Connect.bytes("/app/later"), Connect.bytes("written"))));
    }
  }
}

package locks;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.election.LeaderKey;
import io.etcd.jetcd.options.GetOption;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;

/** Two clients share a lock and an election. The arguments are the URLs of three members. */
public final class Locks {
  private static final ByteSequence NAME = bytes("jobs");

  public static void main(String[] members) {
    try {
      run(members);
    } catch (Exception error) {
      error.printStackTrace(System.out);
      System.exit(1);
    }
    System.exit(0);
  }

  private static void run(String[] members) throws Exception {
    // The holder talks only to the member that is killed.
    Client holder = Client.builder().endpoints(members[0]).build();
    Client waiter = Client.builder().endpoints(members[1], members[2]).build();
    long shortLease = holder.getLeaseClient().grant(8).get(30, SECONDS).getID();
    long longLease = waiter.getLeaseClient().grant(600).get(30, SECONDS).getID();

    holder.getLockClient().lock(NAME, shortLease).get(30, SECONDS);
    var waiting = waiter.getLockClient().lock(NAME, longLease);
    while (keys(waiter) < 2 && !waiting.isDone()) {
      Thread.onSpinWait();
    }
    holder.getLeaseClient().keepAliveOnce(shortLease).get(30, SECONDS);
    check(!waiting.isDone(), "two clients hold the lock");

    System.out.println("kill 0");
    new BufferedReader(new InputStreamReader(System.in, UTF_8)).readLine();
    ByteSequence key = waiting.get(50, SECONDS).getKey();
    check(keys(waiter) == 1, "the waiter got the lock before the holder's lease ended");
    waiter.getLockClient().unlock(key).get(30, SECONDS);
    check(keys(waiter) == 0, "unlock left a key");

    var elections = waiter.getElectionClient();
    check(failure(elections.leader(NAME)).equals("NoLeaderException"), "an empty election has a leader");
    LeaderKey leader = elections.campaign(NAME, longLease, bytes("one")).get(30, SECONDS).getLeader();
    elections.proclaim(leader, bytes("two")).get(30, SECONDS);
    check(elections.leader(NAME).get(30, SECONDS).getKv().getValue().equals(bytes("two")), "proclaim had no effect");
    elections.resign(leader).get(30, SECONDS);
    check(failure(elections.proclaim(leader, NAME)).equals("NotLeaderException"), "a former leader proclaimed");
  }

  private static long keys(Client client) throws Exception {
    return client.getKVClient().get(NAME, GetOption.builder().isPrefix(true).build()).get(30, SECONDS).getCount();
  }

  private static String failure(Future<?> call) throws Exception {
    try {
      call.get(30, SECONDS);
      return "none";
    } catch (ExecutionException error) {
      return error.getCause().getClass().getSimpleName();
    }
  }

  private static void check(boolean holds, String problem) {
    if (!holds) {
      throw new IllegalStateException(problem);
    }
  }

  private static ByteSequence bytes(String text) {
    return ByteSequence.from(text, UTF_8);
  }
}

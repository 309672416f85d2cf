package logins;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.ClientBuilder;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.MethodDescriptor;
import java.io.BufferedReader;
import java.io.File;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.net.URI;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Logs in with jetcd over TLS: Logins URL,URL,URL CA CERT KEY SHORT_URL SHORT_CA SHORT_METRICS_URL
 *
 * <p>login_clusters.py describes the members and the users. The certificate names ann. SHORT is another cluster, whose
 * tokens expire soon. The program writes "kill N" or "restart N" to its parent and reads "done".
 */
public final class Logins {
  private static final BufferedReader ANSWERS = new BufferedReader(new InputStreamReader(System.in, UTF_8));
  private static final AtomicInteger LOGINS = new AtomicInteger();
  private static final ClientInterceptor COUNT_LOGINS =
      new ClientInterceptor() {
        @Override
        public <Q, R> ClientCall<Q, R> interceptCall(MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
          LOGINS.incrementAndGet();
          return next.newCall(method, options);
        }
      };

  private record Login(String name, Client client, String own, String foreign) {}

  public static void main(String[] arguments) {
    try {
      failOver(arguments[0].split(","), new File(arguments[1]), new File(arguments[2]), new File(arguments[3]));
      expire(arguments[4], new File(arguments[5]), URI.create(arguments[6]));
    } catch (Exception error) {
      error.printStackTrace(System.out);
      System.exit(1);
    }
    System.exit(0);
  }

  private static void failOver(String[] members, File authority, File cert, File key) throws Exception {
    refused(connect(authority, null, null, members[2]).build(), "bob/a", "user name is empty");
    refused(asBob(connect(authority, null, null, members[2]), "wrong"), "bob/a", "authentication failed");

    List<Login> logins =
        List.of(
            new Login("password", asBob(connect(authority, null, null, members[2]), "bob"), "bob/", "ann/"),
            new Login("certificate", connect(authority, cert, key, members[0], members[1]).build(), "ann/", "bob/"),
            new Login("both", asBob(connect(authority, cert, key, members[0], members[1]), "bob"), "bob/", "ann/"));
    checkRights(logins, "at first");
    int before = LOGINS.get();
    for (int member = 0; member < 2; member++) {
      ask("kill " + member);
      checkRights(logins, "without member " + member);
      ask("restart " + member);
    }
    ask("kill 2");
    ask("restart 2");
    checkRights(logins, "after each member has restarted");
    check(LOGINS.get() == before, "a token has not survived a fail-over or a restart");
  }

  private static void expire(String member, File authority, URI metrics) throws Exception {
    Client client = asBob(connect(authority, null, null, member), "bob");
    List<Login> logins = List.of(new Login("password", client, "bob/", "ann/"));
    checkRights(logins, "before the token expired");
    int before = LOGINS.get();
    while (!read(metrics).contains("\ncairn_auth_tokens 0\n")) {
      Thread.sleep(100);
    }
    checkRights(logins, "after the token expired");
    check(LOGINS.get() > before, "an expired token has served");
  }

  private static ClientBuilder connect(File authority, File cert, File key, String... members) throws Exception {
    return Client.builder()
        .endpoints(members)
        .authority("localhost")
        .authInterceptors(COUNT_LOGINS)
        .sslContext(tls -> tls.trustManager(authority).keyManager(cert, key));
  }

  private static Client asBob(ClientBuilder builder, String password) {
    return builder.user(bytes("bob")).password(bytes(password)).build();
  }

  private static void checkRights(List<Login> logins, String moment) throws Exception {
    for (Login login : logins) {
      String failure = put(login.client, login.own + moment);
      check(failure.isEmpty(), login.name + " " + moment + ": " + failure);
      refused(login.client, login.foreign, "permission denied");
      System.out.println("ok: " + login.name + " " + moment);
    }
  }

  private static void refused(Client client, String key, String reason) throws Exception {
    String failure = put(client, key);
    check(failure.contains(reason), "a put of " + key + " ended with '" + failure + "', not with " + reason);
  }

  /** Returns the texts of the failure and its causes, or "". A put whose member or leader was lost is repeated. */
  private static String put(Client client, String key) throws Exception {
    while (true) {
      try {
        client.getKVClient().put(bytes(key), bytes("")).get(60, SECONDS);
        return "";
      } catch (ExecutionException error) {
        StringBuilder texts = new StringBuilder();
        for (Throwable cause = error; cause != null; cause = cause.getCause()) {
          texts.append(cause).append("; ");
        }
        if (texts.indexOf("UNAVAILABLE") < 0) {
          return texts.toString();
        }
        Thread.sleep(100);
      }
    }
  }

  private static String read(URI page) throws Exception {
    try (InputStream text = page.toURL().openStream()) {
      return new String(text.readAllBytes(), UTF_8);
    }
  }

  private static void ask(String line) throws Exception {
    System.out.println(line);
    check(ANSWERS.readLine() != null, "the parent has ended");
  }

  private static void check(boolean holds, String otherwise) {
    if (!holds) {
      throw new IllegalStateException(otherwise);
    }
  }

  private static ByteSequence bytes(String text) {
    return ByteSequence.from(text, UTF_8);
  }
}

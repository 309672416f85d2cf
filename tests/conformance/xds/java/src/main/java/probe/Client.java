package probe;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.util.HashMap;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.TimeUnit;

/** The Java client of test_languages.py. xds_clients.py describes its input and output. */
public final class Client {
  private static final class Text implements MethodDescriptor.Marshaller<String> {
    @Override
    public InputStream stream(String text) {
      return new ByteArrayInputStream(text.getBytes(UTF_8));
    }

    @Override
    public String parse(InputStream stream) {
      return new Scanner(stream, UTF_8).next();
    }
  }

  private static void call(Channel channel, String id, String name, String key, int seconds) {
    MethodDescriptor<String, String> method =
        MethodDescriptor.newBuilder(new Text(), new Text())
            .setType(MethodDescriptor.MethodType.UNARY)
            .setFullMethodName(name)
            .build();
    Metadata headers = new Metadata();
    headers.put(Metadata.Key.of("cairn-key", Metadata.ASCII_STRING_MARSHALLER), key);
    ClientCall<String, String> call =
        channel.newCall(method, CallOptions.DEFAULT.withDeadlineAfter(seconds, TimeUnit.SECONDS));
    call.start(
        new ClientCall.Listener<>() {
          private String answer;

          @Override
          public void onMessage(String message) {
            answer = message;
          }

          @Override
          public void onClose(Status status, Metadata trailers) {
            String text = status.isOk() ? answer : status.toString().replace('\n', ' ');
            System.out.println(id + " " + status.getCode().value() + " " + text);
          }
        },
        headers);
    call.request(1);
    call.sendMessage(key);
    call.halfClose();
  }

  public static void main(String[] arguments) {
    Map<String, Channel> channels = new HashMap<>();
    for (Scanner input = new Scanner(System.in, UTF_8); input.hasNext(); ) {
      String id = input.next();
      Channel channel =
          channels.computeIfAbsent(
              input.next(), target -> Grpc.newChannelBuilder(target, InsecureChannelCredentials.create()).build());
      call(channel, id, input.next(), input.next(), input.nextInt());
    }
    System.exit(0);
  }
}

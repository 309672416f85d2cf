import dev.cairn.follow.Follower;
import dev.cairn.follow.Identity;
import dev.cairn.follow.Members;
import dev.cairn.follow.Release;
import dev.cairn.follow.ReleaseCache;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * Follows a configuration as the Spring starter does, without an application.
 * benchmarks/width_rows/libraries.py describes its arguments and lines.
 */
public final class FollowerBench {
  private FollowerBench() {}

  /** Runs until it is killed. */
  public static void main(String[] arguments) throws InterruptedException {
    Members members =
        new Members(
            List.of("http://" + arguments[0]),
            List.of("shop", arguments[1], "default"),
            new Members.Login(null, null, null),
            new Members.Tls(List.of(), () -> null),
            Duration.ofSeconds(30));
    Path file = arguments[2].isEmpty() ? null : Path.of(arguments[2]);
    ReleaseCache cache = new ReleaseCache(file, "shop", System.err::println);
    Follower follower =
        new Follower(members, Identity.NOBODY, () -> Release.NONE, System.err::println).start(null);
    while (true) {
      Release release = follower.take();
      if (release != null) {
        cache.write(release, release, null);
        System.out.println(release.propertySources().get(0).source().get("v"));
      }
    }
  }
}

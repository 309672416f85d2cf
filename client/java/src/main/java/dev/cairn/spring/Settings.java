package dev.cairn.spring;

import dev.cairn.follow.Members;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import org.springframework.boot.context.properties.bind.DefaultValue;
import org.springframework.boot.ssl.SslBundle;
import org.springframework.boot.ssl.pem.PemSslStoreBundle;
import org.springframework.boot.ssl.pem.PemSslStoreDetails;
import org.springframework.util.StringUtils;

/** The properties below {@code cairn}. The README describes them. */
record Settings(
    @DefaultValue("http://127.0.0.1:8888") List<String> urls,
    String name,
    String id,
    @DefaultValue("") String zone,
    Map<String, String> labels,
    String user,
    @DefaultValue("") String password,
    String tokenFile,
    String cacert,
    String cert,
    String key,
    String cacheFile,
    @DefaultValue("5s") Duration timeout,
    @DefaultValue("10s") Duration healthInterval,
    String healthGroup) {
  Settings {
    labels = labels == null ? Map.of() : new TreeMap<>(labels);
    urls = urls.stream().map(url -> url.strip().replaceAll("/+$", "")).toList();
  }

  Members members(List<String> path) {
    // Do not quote the URL, because it may hold a password.
    if (urls.isEmpty()
        || !urls.stream()
            .allMatch(
                url ->
                    url.matches("https?://[^@?#\\s]+")
                        && !URI.create(url).getPath().equals("/" + path.get(0)))) {
      throw new StartFailures.CannotStart(
          "cairn.urls is not valid.",
          "List URLs such as https://m1:8888, without the tenant. A login belongs in cairn.user and"
              + " cairn.password.");
    }
    if (StringUtils.hasText(cert) != StringUtils.hasText(key)) {
      throw new StartFailures.CannotStart(
          "Only one of cairn.cert and cairn.key is set.", "Set both or neither.");
    }
    List<Path> files =
        Stream.of(cacert, cert, key).map(Settings::path).filter(Objects::nonNull).toList();
    Members.Login login =
        new Members.Login(StringUtils.hasText(user) ? user : null, password, path(tokenFile));
    return new Members(urls, path, login, new Members.Tls(files, this::sslContext), timeout);
  }

  /**
   * Returns null if the cache is off. By default, other clusters and other instances on this host
   * get other files.
   */
  Path cachePath(String owner, String port) {
    if (cacheFile != null) {
      return path(cacheFile);
    }
    String all = Arrays.asList(new TreeSet<>(urls), owner, port).toString();
    Path folder =
        Objects.requireNonNullElse(
            path(System.getenv("XDG_CACHE_HOME")),
            Path.of(System.getProperty("user.home"), ".cache"));
    return folder
        .resolve("cairn-spring")
        .resolve(UUID.nameUUIDFromBytes(all.getBytes(StandardCharsets.UTF_8)) + ".json");
  }

  private SSLContext sslContext() {
    PemSslStoreDetails own =
        StringUtils.hasText(cert)
            ? PemSslStoreDetails.forCertificates(cert).withPrivateKey(key)
            : null;
    PemSslStoreDetails trusted =
        StringUtils.hasText(cacert) ? PemSslStoreDetails.forCertificates(cacert) : null;
    return SslBundle.of(new PemSslStoreBundle(own, trusted)).createSslContext();
  }

  private static Path path(String text) {
    return StringUtils.hasText(text) ? Path.of(text) : null;
  }
}

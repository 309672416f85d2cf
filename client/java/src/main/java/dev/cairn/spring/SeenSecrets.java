package dev.cairn.spring;

import dev.cairn.follow.Release;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Base64;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.springframework.util.StringUtils;

/**
 * Remembers the secrets of all releases of this run, because a bean can hold a secret long after
 * its rotation. Thread-safe.
 */
final class SeenSecrets {
  /** A shorter piece of a secret is too common to say anything. */
  private static final int PIECE = 6;

  private final Set<String> values = ConcurrentHashMap.newKeySet();

  // Both are in their uniform form.
  private final Set<String> keys = ConcurrentHashMap.newKeySet();
  private final Set<String> innerKeys = ConcurrentHashMap.newKeySet();

  void add(Release release) {
    release.secretValues().forEach(this::add);
    release
        .secretKeys()
        .forEach(
            key -> {
              keys.add(ReadKeys.uniform(key));
              // The keys within a secret document are encrypted too.
              if (!release.secrets().contains(key)) {
                innerKeys.add(ReadKeys.uniform(key));
              }
            });
  }

  void add(String value) {
    if (StringUtils.hasText(value)) {
      values.add(value.strip());
    }
  }

  /** True if the property is a secret, or if a placeholder has put a secret into its value. */
  boolean isIn(String key, Object value) {
    String text = String.valueOf(value);
    return (key != null && keys.contains(ReadKeys.uniform(key)))
        || values.stream().flatMap(SeenSecrets::elementsOf).anyMatch(text::equals)
        || values.stream()
            .anyMatch(each -> each.length() < 4 ? text.equals(each) : text.contains(each));
  }

  boolean hasInnerKey(String text) {
    return innerKeys.stream().anyMatch(ReadKeys.uniform(text)::contains);
  }

  /** False only if the text has no piece of a secret, in any case or usual encoding. */
  boolean mayBeIn(String text) {
    String lower = text.toLowerCase(Locale.ROOT);
    return text.contains(Reasons.MASK)
        || hasInnerKey(text)
        || values.stream()
            .flatMap(SeenSecrets::formsOf)
            .anyMatch(form -> sharesPiece(lower, form.toLowerCase(Locale.ROOT)));
  }

  /** Spring splits a secret that is bound to a list. */
  private static Stream<String> elementsOf(String secret) {
    return Stream.of(secret.split("[,;]")).map(String::strip).filter(each -> !each.isEmpty());
  }

  /** Base64 has three forms, by the length of what precedes the secret. */
  private static Stream<String> formsOf(String secret) {
    byte[] bytes = secret.getBytes(StandardCharsets.UTF_8);
    Stream<String> encoded =
        IntStream.range(0, 3)
            .filter(skipped -> bytes.length - skipped >= 3)
            .mapToObj(
                skipped ->
                    Base64.getEncoder()
                        .encodeToString(
                            Arrays.copyOfRange(
                                bytes, skipped, bytes.length - (bytes.length - skipped) % 3)));
    Stream<String> elements = elementsOf(secret).filter(each -> each.length() >= 3);
    return Stream.of(
            Stream.of(secret, URLEncoder.encode(secret, StandardCharsets.UTF_8)), elements, encoded)
        .flatMap(forms -> forms);
  }

  private static boolean sharesPiece(String text, String secret) {
    int length = Math.min(secret.length(), PIECE);
    return IntStream.rangeClosed(0, text.length() - length)
        .anyMatch(at -> secret.contains(text.substring(at, at + length)));
  }
}

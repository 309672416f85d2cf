package dev.cairn.spring;

import java.util.HashSet;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.springframework.core.env.MapPropertySource;

/**
 * An empty property source that notes which keys the application looks up. That is the only trace
 * of a condition, a schedule, or a call of {@code Environment}. Thread-safe.
 */
final class ReadKeys extends MapPropertySource {
  /** An application may build keys from its requests. */
  private static final int MOST_KEYS = 100_000;

  private static final ThreadLocal<Boolean> IS_IGNORED = ThreadLocal.withInitial(() -> false);

  interface Reader<E extends Exception> {
    void read() throws E;
  }

  private final Set<String> keys = ConcurrentHashMap.newKeySet();

  ReadKeys() {
    super("cairn's record of read keys", Map.of());
  }

  /** Runs code that reads properties without using them, such as a check. */
  static <E extends Exception> void ignoring(Reader<E> reader) throws E {
    IS_IGNORED.set(true);
    try {
      reader.read();
    } finally {
      IS_IGNORED.remove();
    }
  }

  /** Gives all spellings of one key the same form. */
  static String uniform(String key) {
    return key.toLowerCase(Locale.ROOT).replace("-", "").replace("_", "");
  }

  @Override
  public Object getProperty(String key) {
    if (!keys.contains(key) && keys.size() < MOST_KEYS && !IS_IGNORED.get()) {
      keys.add(key);
    }
    return null;
  }

  /** Returns the keys that were read since the last call, in their uniform form. */
  Set<String> take() {
    Set<String> taken = new HashSet<>();
    for (String key : keys) {
      keys.remove(key);
      taken.add(uniform(key));
    }
    return taken;
  }
}

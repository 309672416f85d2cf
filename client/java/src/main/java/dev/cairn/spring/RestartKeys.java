package dev.cairn.spring;

import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Knows the properties of which the application still uses an earlier value. A key leaves when a
 * later release restores that value. Thread-safe.
 */
final class RestartKeys {
  /** A key that no bean binds is only {@code presumed} to be stale, until somebody reads it. */
  private record InUse(String value, boolean presumed) {}

  private final Map<String, InUse> stale = new TreeMap<>();

  /** In their uniform form. */
  private final Set<String> readOnlyAtStart;

  RestartKeys(ReadKeys ofStart) {
    readOnlyAtStart = ofStart.take();
  }

  /**
   * {@code bound} keys could not be given to their beans. No bean binds the {@code unbound} ones.
   */
  synchronized void add(Change change, Set<String> bound, Set<String> unbound) {
    ReadKeys.ignoring(
        () -> {
          for (String key : unbound) {
            if (readOnlyAtStart.contains(ReadKeys.uniform(key))) {
              stale.putIfAbsent(key, new InUse(change.before.valueOf(key), true));
            }
          }
          for (String key : bound) {
            InUse earlier = stale.get(key);
            stale.put(
                key,
                new InUse(earlier == null ? change.before.valueOf(key) : earlier.value(), false));
          }
          stale
              .entrySet()
              .removeIf(
                  each ->
                      Objects.equals(each.getValue().value(), change.after.valueOf(each.getKey())));
        });
  }

  /** A key that the running application reads again is live. */
  synchronized void noteReads(ReadKeys reads) {
    readOnlyAtStart.removeAll(reads.take());
    stale
        .entrySet()
        .removeIf(
            each ->
                each.getValue().presumed()
                    && !readOnlyAtStart.contains(ReadKeys.uniform(each.getKey())));
  }

  synchronized Set<String> keys() {
    return new TreeSet<>(stale.keySet());
  }
}

package dev.cairn.spring;

import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Supplier;

/**
 * Knows the properties of which the application still uses an earlier value. A key leaves when a
 * later release restores that value. Thread-safe.
 */
final class RestartKeys {
  /** A key that no bean binds is only {@code presumed} to be stale, until somebody reads it. */
  private record InUse(String value, boolean presumed) {}

  private final Map<String, InUse> stale = new TreeMap<>();

  // Both hold keys in their uniform form.
  private final Set<String> fixedAtStart = new HashSet<>();
  private final Set<String> readOnlyAtStart = new HashSet<>();

  private Supplier<Set<String>> unreadAnnotations = Set::of;

  /** What is read before the first bean exists, as by a condition, has shaped the application. */
  synchronized void onFirstBean(ReadKeys reads) {
    fixedAtStart.addAll(reads.take());
  }

  /** The annotations are read with the first release, so that they do not slow the start. */
  synchronized void onReady(ReadKeys reads, Supplier<Set<String>> annotationKeys) {
    readOnlyAtStart.addAll(reads.take());
    unreadAnnotations = annotationKeys;
  }

  /**
   * {@code stuck} keys could not be given to their beans. No bean binds the {@code unbound} ones.
   */
  synchronized void add(Change change, Set<String> stuck, Set<String> unbound) {
    unreadAnnotations.get().forEach(key -> fixedAtStart.add(ReadKeys.uniform(key)));
    unreadAnnotations = Set::of;
    Set<String> certain = new HashSet<>(stuck);
    change.keys().stream()
        .filter(key -> !LogLevels.isLevel(key) && fixedAtStart.contains(ReadKeys.uniform(key)))
        .forEach(certain::add);
    ReadKeys.ignoring(
        () -> {
          for (String key : unbound) {
            if (wasReadOnlyAtStart(key)) {
              stale.putIfAbsent(key, new InUse(change.before.valueOf(key), true));
            }
          }
          for (String key : certain) {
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
        .removeIf(each -> each.getValue().presumed() && !wasReadOnlyAtStart(each.getKey()));
  }

  synchronized Set<String> keys() {
    return new TreeSet<>(stale.keySet());
  }

  /** A new entry of a map or a list was never read, but the map or the list was. */
  private boolean wasReadOnlyAtStart(String key) {
    String name = ReadKeys.uniform(key);
    int parent = Math.max(name.lastIndexOf('.'), name.lastIndexOf('['));
    return readOnlyAtStart.contains(name)
        || (parent > 0 && readOnlyAtStart.contains(name.substring(0, parent)));
  }
}

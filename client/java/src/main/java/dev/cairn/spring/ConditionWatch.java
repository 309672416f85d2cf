package dev.cairn.spring;

import dev.cairn.follow.Condition;
import dev.cairn.follow.Release;
import dev.cairn.follow.Reporter;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;

/**
 * Tells the reporter whether the application is unhealthy or needs a restart. It looks once a
 * second, on a thread of its own. Thread-safe.
 */
final class ConditionWatch implements AutoCloseable {
  private final Release started;
  private final Supplier<ReleaseSource.Parts> shown;
  private final RestartKeys restartKeys;
  private final HealthProbe health;
  private final SeenSecrets secrets;
  private final Reporter reporter;
  private final Thread thread = new Thread(this::run, "cairn-condition");

  ConditionWatch(
      Supplier<ReleaseSource.Parts> shown,
      RestartKeys restartKeys,
      HealthProbe health,
      SeenSecrets secrets,
      Reporter reporter) {
    started = shown.get().release();
    this.shown = shown;
    this.restartKeys = restartKeys;
    this.health = health;
    this.secrets = secrets;
    this.reporter = reporter;
    thread.setDaemon(true);
    thread.start();
  }

  /** Call it after a release is applied, and before its verdict is sent. */
  void onRelease() {
    health.askNow();
    look();
  }

  @Override
  public void close() {
    thread.interrupt();
    health.close();
  }

  private void run() {
    try {
      for (; ; Thread.sleep(1000)) {
        look();
      }
    } catch (InterruptedException closed) {
      thread.interrupt();
    }
  }

  private synchronized void look() {
    restartKeys.noteReads(shown.get().reads());
    Set<String> keys = restartKeys.keys();
    String problem = health.problem();
    List<String> notes = new ArrayList<>();
    if (problem != null) {
      notes.add(problem);
    }
    if (!keys.isEmpty()) {
      notes.add("only a restart changes " + String.join(", ", keys));
    }
    String note = String.join("; ", notes);
    reporter.setCondition(
        notes.isEmpty()
            ? Condition.WELL
            : new Condition(
                started.versions(),
                !keys.isEmpty(),
                problem != null,
                note,
                !secrets.hasInnerKey(note)));
  }
}

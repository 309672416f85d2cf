package dev.cairn.spring;

import dev.cairn.follow.Release;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.commons.logging.Log;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.Environment;

/**
 * Checks a release on copies, and only then changes the running application. Spring's own refresh
 * does it the other way round, keeps the values of removed keys, and restarts Eureka's client.
 */
final class Applier {
  private final ConfigurableApplicationContext context;
  private final AtomicReference<ReleaseSource.Parts> shown;
  private final RestartKeys restartKeys;
  private final Log log;
  private final PropertiesBeans propertiesBeans;
  private final LogLevels logLevels;

  Applier(
      ConfigurableApplicationContext context,
      AtomicReference<ReleaseSource.Parts> shown,
      RestartKeys restartKeys,
      Log log) {
    this.context = context;
    this.shown = shown;
    this.restartKeys = restartKeys;
    this.log = log;
    propertiesBeans = new PropertiesBeans(context, log);
    logLevels = new LogLevels(context);
  }

  /** Throws if the application does not take the release. */
  void apply(Release release) throws Exception {
    if (release.error() != null) {
      throw new IllegalArgumentException(release.error());
    }
    ReleaseSource.Parts before = shown.get();
    restartKeys.noteReads(before.reads());
    ReleaseSource.Parts after = ReleaseSource.Parts.of(release);
    Change change = new Change(context, before, after);
    if (change.keys().isEmpty()) {
      shown.set(after);
      log.info("Applied " + release + ", which changes no property");
      return;
    }

    Plan plan = new Plan();
    plan.add(() -> shown.set(after), () -> shown.set(before));
    propertiesBeans.plan(change, plan);
    new ValueFields(context.getBeanFactory()).check(change, plan);
    logLevels.plan(change, plan);
    runChecks(context, change.after.environment());
    RefreshScoped scoped = new RefreshScoped(context.getBeanFactory(), plan.keysByReader());
    plan.add(scoped::recreate, scoped::restore);
    plan.run();

    log.info("Applied " + release + ", which changes " + change.keys());
    Set<String> unbound = new TreeSet<>(change.keys());
    plan.keysByReader().values().forEach(unbound::removeAll);
    unbound.removeIf(LogLevels::isLevel);
    plan.needsRestart(change.keys().stream().filter(change.after::isDecrypted).toList());
    restartKeys.add(change, plan.restartKeys(), unbound);
    try {
      scoped.destroyOld();
      context.publishEvent(new CairnConfigChangedEvent(change.keys()));
    } catch (RuntimeException | LinkageError | AssertionError | StackOverflowError error) {
      log.error(
          "The release stays applied, but a listener has failed: "
              + Reasons.of(error, before.release(), release));
    }
    restartKeys.noteReads(after.reads());
    if (!restartKeys.keys().isEmpty()) {
      log.warn("Some beans get these properties only at the next start: " + restartKeys.keys());
    }
    unbound.removeAll(restartKeys.keys());
    if (!unbound.isEmpty()) {
      log.info("No bean binds " + unbound + ", so only the Environment shows the change.");
    }
  }

  static void runChecks(ConfigurableApplicationContext context, Environment next) throws Exception {
    for (CairnConfigCheck check :
        context.getBeanProvider(CairnConfigCheck.class).orderedStream().toList()) {
      ReadKeys.ignoring(() -> check.check(next));
    }
  }
}

package dev.cairn.spring;

import java.lang.reflect.Method;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.apache.commons.logging.Log;
import org.springframework.context.ApplicationContext;
import org.springframework.util.ReflectionUtils;
import org.springframework.util.StringUtils;

/**
 * Asks the actuator for the application's health, on a thread of its own. It uses reflection,
 * because Boot 4 has moved the classes. Thread-safe.
 */
final class HealthProbe implements AutoCloseable {
  private static final String BEAN = "healthEndpoint";
  private static final Duration LONGEST_ANSWER = Duration.ofSeconds(30);

  /** For these, {@code /actuator/health} answers 503. */
  private static final List<String> FAILING = List.of("DOWN", "OUT_OF_SERVICE");

  private final ApplicationContext context;
  private final Duration interval;
  private final String group;
  private final Log log;
  private final Semaphore due = new Semaphore(0);
  private final Thread thread = new Thread(this::run, "cairn-health");
  private volatile String problem;
  private volatile Long askedAt; // null between two questions
  private boolean hasAnswered;

  /** Does nothing without the actuator, or with an interval of zero. */
  HealthProbe(ApplicationContext context, Duration interval, String group, Log log) {
    this.context = context;
    this.interval = interval;
    this.group = group;
    this.log = log;
    thread.setDaemon(true);
    if (context.containsBean(BEAN) && interval.compareTo(Duration.ZERO) > 0) {
      thread.start();
    }
  }

  /** Returns null while the application is healthy. */
  String problem() {
    Long since = askedAt;
    return since != null && System.nanoTime() - since > LONGEST_ANSWER.toNanos()
        ? "the health check has not answered for " + LONGEST_ANSWER.toSeconds() + " s"
        : problem;
  }

  void askNow() {
    due.release();
  }

  @Override
  public void close() {
    thread.interrupt();
  }

  private void run() {
    try {
      // Boot declares the application ready only after the event that starts this thread.
      Thread.sleep(1000);
      while (!thread.isInterrupted()) {
        askedAt = System.nanoTime();
        String found = ask();
        askedAt = null;
        if (found != null && !found.equals(problem)) {
          log.warn(
              "Rollouts count this application as unhealthy, because "
                  + found
                  + ". If that is usual here, set cairn.health-group, or cairn.health-interval=0.");
        }
        problem = found;
        due.tryAcquire(interval.toMillis(), TimeUnit.MILLISECONDS);
        due.drainPermits();
      }
    } catch (InterruptedException closed) {
      thread.interrupt();
    }
  }

  /** Leaves out the details, because they may quote a secret. */
  private String ask() {
    try {
      Object endpoint = context.getBean(BEAN);
      String[] path = StringUtils.hasText(group) ? new String[] {group} : new String[0];
      Method forPath =
          ReflectionUtils.findMethod(endpoint.getClass(), "healthForPath", String[].class);
      Object health =
          path.length == 0
              ? call(endpoint, "health")
              : Setters.call(forPath, endpoint, (Object) path);
      hasAnswered = true;
      if (health == null) {
        return "the actuator has no health group " + group;
      }
      if (!isFailing(health)) {
        return null;
      }
      List<String> parts =
          call(health, "getComponents") instanceof Map<?, ?> components
              ? components.entrySet().stream()
                  .filter(each -> isFailing(each.getValue()))
                  .map(each -> each.getKey().toString())
                  .sorted()
                  .toList()
              : List.of();
      return "health is "
          + call(health, "getStatus")
          + (parts.isEmpty() ? "" : ": " + String.join(", ", parts));
    } catch (RuntimeException | LinkageError | AssertionError | StackOverflowError error) {
      // An indicator that needs the current request always throws on this thread.
      return hasAnswered ? "the health check throws " + error.getClass().getName() : null;
    }
  }

  private static boolean isFailing(Object health) {
    return FAILING.contains(String.valueOf(call(health, "getStatus")));
  }

  /** Returns null if the object is null, or has no such method. */
  private static Object call(Object target, String name) {
    Method method = target == null ? null : ReflectionUtils.findMethod(target.getClass(), name);
    return method == null ? null : Setters.call(method, target);
  }
}

package dev.cairn.spring;

import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.logging.LogLevel;
import org.springframework.boot.logging.LoggerConfiguration;
import org.springframework.boot.logging.LoggerGroup;
import org.springframework.boot.logging.LoggerGroups;
import org.springframework.boot.logging.LoggingSystem;
import org.springframework.context.ConfigurableApplicationContext;

/** Applies {@code logging.level}. A logger whose key is removed gets its earlier level back. */
final class LogLevels {
  private final ConfigurableApplicationContext context;
  private final Map<String, LogLevel> originals = new HashMap<>();

  LogLevels(ConfigurableApplicationContext context) {
    this.context = context;
    originals.put(LoggingSystem.ROOT_LOGGER_NAME, LogLevel.INFO);
  }

  static boolean isLevel(String key) {
    return key.startsWith("logging.level.");
  }

  void plan(Change change, Plan plan) {
    LoggingSystem system = context.getBeanProvider(LoggingSystem.class).getIfUnique();
    Map<String, LogLevel> before = levelsOf(change.before);
    Map<String, LogLevel> after = levelsOf(change.after);
    Set<String> loggers = new HashSet<>(before.keySet());
    loggers.addAll(after.keySet());
    for (String logger : loggers) {
      if (system == null || before.get(logger) == after.get(logger)) {
        continue;
      }
      LoggerConfiguration present = system.getLoggerConfiguration(logger);
      LogLevel live = present == null ? null : present.getConfiguredLevel();
      if (!before.containsKey(logger)) {
        originals.put(logger, live);
      }
      LogLevel next = after.getOrDefault(logger, originals.get(logger));
      plan.add(() -> system.setLogLevel(logger, next), () -> system.setLogLevel(logger, live));
    }
  }

  /** Replaces a group, such as {@code sql}, by its loggers. */
  private Map<String, LogLevel> levelsOf(Change.Side side) {
    LoggerGroups groups =
        context.getBeanProvider(LoggerGroups.class).getIfUnique(LoggerGroups::new);
    Map<String, LogLevel> levels = new HashMap<>();
    side.binder()
        .bind("logging.level", Bindable.mapOf(String.class, LogLevel.class))
        .orElse(Map.of())
        .forEach(
            (name, level) -> {
              LoggerGroup group = groups.get(name);
              if (group != null && group.hasMembers()) {
                group.getMembers().forEach(logger -> levels.put(logger, level));
              } else {
                levels.put(
                    name.equalsIgnoreCase("root") ? LoggingSystem.ROOT_LOGGER_NAME : name, level);
              }
            });
    return levels;
  }
}

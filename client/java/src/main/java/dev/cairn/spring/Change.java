package dev.cairn.spring;

import dev.cairn.follow.Release;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.context.properties.ConfigurationPropertiesBinding;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.bind.PropertySourcesPlaceholdersResolver;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertySource;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.context.properties.source.ConfigurationPropertyState;
import org.springframework.boot.convert.ApplicationConversionService;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.convert.ConversionService;
import org.springframework.core.env.AbstractEnvironment;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.EnumerablePropertySource;
import org.springframework.core.env.PropertySource;

/**
 * Two copies of the application's properties, before and after a release, and the keys in which
 * they differ.
 */
final class Change {
  record Side(ConfigurableEnvironment environment, Binder binder) {
    /** True if this property, or one below it, is set. */
    boolean has(ConfigurationPropertyName name) {
      for (ConfigurationPropertySource source : ConfigurationPropertySources.get(environment)) {
        if (source.getConfigurationProperty(name) != null
            || source.containsDescendantOf(name) == ConfigurationPropertyState.PRESENT) {
          return true;
        }
      }
      return false;
    }

    /** Returns the value that the next start would see, or null. */
    String valueOf(String key) {
      if (isDecrypted(key)) {
        return Stream.of(ReleaseSource.OF_PROFILES, ReleaseSource.SHARED)
            .map(name -> environment.getPropertySources().get(name))
            .map(source -> source == null ? null : source.getProperty(key))
            .toList()
            .toString();
      }
      try {
        return environment.getProperty(key);
      } catch (IllegalArgumentException unresolved) {
        return null;
      }
    }

    /**
     * Spring Cloud decrypts {@code {cipher}} values at the start, into a source that hides cairn's.
     */
    boolean isDecrypted(String key) {
      PropertySource<?> decrypted = environment.getPropertySources().get("decrypted");
      return decrypted != null && decrypted.containsProperty(key);
    }

    /** Returns null if a placeholder has no value, or refers to itself. */
    String resolve(String text) {
      try {
        return environment.resolveRequiredPlaceholders(text);
      } catch (IllegalArgumentException error) {
        return null;
      }
    }
  }

  final Side before;
  final Side after;
  private final Map<String, ConfigurationPropertyName> names = new TreeMap<>();

  /**
   * Both sides share these values, because each {@code ${random.uuid}} would otherwise look like a
   * change.
   */
  private final Map<String, Object> randomValues = new HashMap<>();

  Change(
      ConfigurableApplicationContext context, ReleaseSource.Parts old, ReleaseSource.Parts next) {
    List<ConversionService> converters = convertersOf(context.getBeanFactory());
    before = copy(context, converters, old);
    after = copy(context, converters, next);
    addDifferences(old.release(), next.release());
    addDifferences(next.release(), old.release());
    for (PropertySource<?> source : after.environment().getPropertySources()) {
      if (source instanceof EnumerablePropertySource<?> listed) {
        addDependents(listed);
      }
    }
  }

  Set<String> keys() {
    return Collections.unmodifiableSet(names.keySet());
  }

  /** Returns the changed keys that are this name or lie below it. */
  Set<String> keysAt(ConfigurationPropertyName name) {
    return names.entrySet().stream()
        .filter(each -> name.equals(each.getValue()) || name.isAncestorOf(each.getValue()))
        .map(Map.Entry::getKey)
        .collect(Collectors.toSet());
  }

  private void addDifferences(Release one, Release other) {
    Map<String, Map<String, Object>> others = new HashMap<>();
    other.propertySources().forEach(each -> others.put(each.name(), each.source()));
    for (Release.Source source : one.propertySources()) {
      source
          .source()
          .forEach(
              (key, value) -> {
                if (!value.equals(others.getOrDefault(source.name(), Map.of()).get(key))) {
                  names.put(key, ConfigurationPropertyName.adapt(key, '.'));
                }
              });
    }
  }

  private void addDependents(EnumerablePropertySource<?> source) {
    char separator = source.getName().endsWith("systemEnvironment") ? '_' : '.';
    for (String key : source.getPropertyNames()) {
      if (source.getProperty(key) instanceof CharSequence value
          && value.toString().contains("${")
          && !Objects.equals(before.resolve(value.toString()), after.resolve(value.toString()))) {
        names.put(key, ConfigurationPropertyName.adapt(key, separator));
      }
    }
  }

  private Side copy(
      ConfigurableApplicationContext context,
      List<ConversionService> converters,
      ReleaseSource.Parts parts) {
    ConfigurableEnvironment live = context.getEnvironment();
    ConfigurableEnvironment copy = new AbstractEnvironment() {};
    // Leave out Boot's combined source, because it points at the live sources.
    live.getPropertySources().stream()
        .filter(
            source -> !ConfigurationPropertySources.isAttachedConfigurationPropertySource(source))
        .forEach(source -> copy.getPropertySources().addLast(copy(source, parts)));
    ConfigurationPropertySources.attach(copy);
    copy.setActiveProfiles(live.getActiveProfiles());
    copy.setConversionService(live.getConversionService());
    return new Side(
        copy,
        new Binder(
            ConfigurationPropertySources.get(copy),
            new PropertySourcesPlaceholdersResolver(copy),
            converters,
            context.getBeanFactory()::copyRegisteredEditorsTo,
            null,
            null));
  }

  private PropertySource<?> copy(PropertySource<?> live, ReleaseSource.Parts parts) {
    return switch (live.getName()) {
      case ReleaseSource.SHARED, ReleaseSource.OF_PROFILES ->
          new ReleaseSource(live.getName(), () -> parts);
      case "random" ->
          new PropertySource<Object>(live.getName(), live.getSource()) {
            @Override
            public Object getProperty(String key) {
              return randomValues.computeIfAbsent(key, live::getProperty);
            }
          };
      default -> live;
    };
  }

  /** The application's own converters come first. */
  private static List<ConversionService> convertersOf(ConfigurableListableBeanFactory beans) {
    ApplicationConversionService own = new ApplicationConversionService();
    boolean hasOwn =
        !ApplicationConversionService.addBeans(own, beans, ConfigurationPropertiesBinding.VALUE)
            .isEmpty();
    return Stream.of(
            hasOwn ? own : null,
            beans.getConversionService(),
            ApplicationConversionService.getSharedInstance())
        .filter(Objects::nonNull)
        .toList();
  }
}

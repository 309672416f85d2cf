package dev.cairn.spring;

import dev.cairn.follow.Release;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.springframework.boot.env.OriginTrackedMapPropertySource;
import org.springframework.core.env.AbstractEnvironment;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.EnumerablePropertySource;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.PropertySource;

/**
 * Shows a part of the current release. There are two parts, because a local {@code
 * application-prod.yml} ranks between them, as with Spring's own client. Both change in one step.
 *
 * <p>The source is an environment, because Boot's binder then sees each namespace apart. It would
 * otherwise mix the elements of a stronger and a weaker list.
 */
final class ReleaseSource extends EnumerablePropertySource<ConfigurableEnvironment> {
  static final String OF_PROFILES = "cairn (profiles)";
  static final String SHARED = "cairn";

  record Parts(
      Release release,
      ConfigurableEnvironment ofProfiles,
      ConfigurableEnvironment shared,
      ReadKeys reads) {
    static Parts of(Release release) {
      Parts parts =
          new Parts(
              release, new AbstractEnvironment() {}, new AbstractEnvironment() {}, new ReadKeys());
      parts.ofProfiles.getPropertySources().addFirst(parts.reads);
      for (Release.Source source : release.propertySources()) {
        // The name of a profile's source has a suffix after its namespace.
        String name = source.name().split("[: ]")[1];
        boolean isShared =
            name.split("/")[1].equals("default") && release.versions().containsKey(name);
        (isShared ? parts.shared : parts.ofProfiles)
            .getPropertySources()
            .addLast(new OriginTrackedMapPropertySource(source.name(), source.source(), true));
      }
      return parts;
    }
  }

  private final Supplier<Parts> parts;

  ReleaseSource(String name, Supplier<Parts> parts) {
    super(name, new AbstractEnvironment() {});
    this.parts = parts;
  }

  @Override
  public ConfigurableEnvironment getSource() {
    return getName().equals(SHARED) ? parts.get().shared() : parts.get().ofProfiles();
  }

  @Override
  public Object getProperty(String key) {
    for (PropertySource<?> each : getSource().getPropertySources()) {
      if (each.containsProperty(key)) {
        return each.getProperty(key);
      }
    }
    return null;
  }

  @Override
  public boolean containsProperty(String key) {
    return getProperty(key) != null;
  }

  @Override
  public String[] getPropertyNames() {
    return getSource().getPropertySources().stream()
        .flatMap(each -> Stream.of(((MapPropertySource) each).getPropertyNames()))
        .distinct()
        .toArray(String[]::new);
  }
}

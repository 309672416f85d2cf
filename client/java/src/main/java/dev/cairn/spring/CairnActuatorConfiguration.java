package dev.cairn.spring;

import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.springframework.boot.actuate.endpoint.SanitizingFunction;
import org.springframework.boot.actuate.info.InfoContributor;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/** Shows the running release in the actuator and in metrics, and hides cairn's secrets there. */
@AutoConfiguration
@ConditionalOnBean(LiveConfig.class)
public class CairnActuatorConfiguration {
  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(SanitizingFunction.class)
  static class Endpoints {
    @Bean
    SanitizingFunction cairnSecrets(LiveConfig config) {
      return data ->
          data.getValue() != null && config.secrets().isIn(data.getKey(), data.getValue())
              ? data.withSanitizedValue()
              : data;
    }

    @Bean
    InfoContributor cairnInfo(LiveConfig config) {
      return info ->
          info.withDetail(
              "cairn",
              Map.of(
                  "releases", config.release().numbers(),
                  "fromCache", config.isFromCache(),
                  "needsRestart", !config.restartKeys().isEmpty()));
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(MeterBinder.class)
  static class Metrics {
    @Bean
    MeterBinder cairnMetrics(LiveConfig config) {
      return registry -> {
        Gauge.builder("cairn.config.from.cache", () -> config.isFromCache() ? 1 : 0)
            .description("1 while the application runs on its cache, and not on cairn's release")
            .register(registry);
        Gauge.builder("cairn.config.restart.keys", () -> config.restartKeys().size())
            .description("The properties that change only at the next start")
            .register(registry);
        Set<String> known = ConcurrentHashMap.newKeySet();
        config.nowAndAfterEachRelease(() -> addReleases(config, registry, known));
      };
    }

    private static void addReleases(LiveConfig config, MeterRegistry registry, Set<String> known) {
      for (String namespace : config.release().numbers().keySet()) {
        if (!known.add(namespace)) {
          continue;
        }
        Gauge.builder(
                "cairn.config.release",
                () -> config.release().numbers().getOrDefault(namespace, 0L))
            .description("The number of the release that the application runs")
            .tag("source", namespace)
            .register(registry);
      }
    }
  }
}

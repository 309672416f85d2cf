package shop;

import dev.cairn.spring.CairnConfigChangedEvent;
import java.net.URI;
import java.util.concurrent.ThreadLocalRandom;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.LivenessState;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Lazy;
import org.springframework.context.event.EventListener;
import org.springframework.core.env.Environment;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

/** Reads most of its configuration only at the start, and can be told to fail requests. */
@RestController
@EnableScheduling
public class Orders {
  private final Environment environment;
  @Autowired private ApplicationEventPublisher events;

  Orders(@Value("${orders.url:http://orders}") String url, Environment environment) {
    this.environment = environment;
    URI.create(url);
    environment.getProperty("orders.failing");
    Binder.get(environment).bind("orders.routes", Bindable.mapOf(String.class, String.class));
  }

  @Bean
  @ConditionalOnProperty("pool.express")
  Object express() {
    return new Object();
  }

  @Scheduled(cron = "${pool.sweepCron:-}")
  void sweep() {}

  @Bean
  @Lazy
  URI archive(@Value("${orders.archive:http://archive}") String url) {
    return URI.create(url);
  }

  @EventListener
  void onRelease(CairnConfigChangedEvent event) {
    // Reading a key of a condition or a schedule again does not make it live.
    event.keys().stream().filter(key -> key.startsWith("pool.")).forEach(environment::getProperty);
    boolean isBroken = environment.containsProperty("orders.broken");
    AvailabilityChangeEvent.publish(
        events, this, isBroken ? LivenessState.BROKEN : LivenessState.CORRECT);
  }

  @GetMapping("/order")
  int order() {
    if (ThreadLocalRandom.current().nextDouble()
        < environment.getProperty("orders.failing", Double.class, 0.0)) {
      throw new IllegalStateException("no order");
    }
    return 1;
  }
}

package shop;

import java.net.URI;
import java.util.concurrent.ThreadLocalRandom;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.context.annotation.Bean;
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

  Orders(@Value("${orders.url:http://orders}") String url, Environment environment) {
    this.environment = environment;
    URI.create(url);
    environment.getProperty("orders.failing");
  }

  @Bean
  @ConditionalOnProperty("orders.express")
  Object express() {
    return new Object();
  }

  @Scheduled(cron = "${orders.cron:-}")
  void sweep() {}

  @GetMapping("/order")
  int order() {
    if (ThreadLocalRandom.current().nextDouble()
        < environment.getProperty("orders.failing", Double.class, 0.0)) {
      throw new IllegalStateException("no order");
    }
    return 1;
  }
}

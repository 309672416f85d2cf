package shop;

import com.netflix.appinfo.HealthCheckHandler;
import com.netflix.appinfo.InstanceInfo.InstanceStatus;
import java.util.List;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.context.annotation.Bean;
import org.springframework.core.env.Environment;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;

/** A service with Spring's clients for Eureka and Config Server. test_spring_cloud_netflix.py runs it. */
@SpringBootApplication
@RestController
public class Shop {
  private static volatile InstanceStatus health = InstanceStatus.UP;

  private final Environment environment;
  private final DiscoveryClient discovery;

  Shop(Environment environment, DiscoveryClient discovery) {
    this.environment = environment;
    this.discovery = discovery;
  }

  /**
   * At a refresh, Spring sets the status to DOWN and then to UP. Without a handler, the client's replicator thread can
   * write back the DOWN that it has just read, and the application then reports DOWN forever.
   */
  @Bean
  static HealthCheckHandler healthCheck() {
    return current -> health;
  }

  @PostMapping("/status/{status}")
  void status(@PathVariable InstanceStatus status) {
    health = status;
  }

  @GetMapping("/property/{name}")
  String property(@PathVariable String name) {
    return environment.getProperty(name, "none");
  }

  @GetMapping("/instances/{service}")
  List<String> instances(@PathVariable String service) {
    return discovery.getInstances(service).stream().map(instance -> instance.getUri().toString()).sorted().toList();
  }

  public static void main(String[] arguments) {
    SpringApplication.run(Shop.class, arguments);
  }
}

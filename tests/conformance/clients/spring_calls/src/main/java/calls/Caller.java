package calls;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cloud.client.loadbalancer.LoadBalanced;
import org.springframework.context.annotation.Bean;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.client.RestTemplate;

/** Calls other services through Spring's load balancer. test_spring_calls.py runs it on Eureka and on Consul. */
@SpringBootApplication
@RestController
public class Caller {
  private final RestTemplate client;
  private final String name;

  Caller(RestTemplate client, @Value("${name}") String name) {
    this.client = client;
    this.name = name;
  }

  @Bean
  @LoadBalanced
  static RestTemplate client() {
    return new RestTemplate();
  }

  @GetMapping("/name")
  String name() {
    return name;
  }

  /** The load balancer changes the scheme to https only if the registry says so. */
  @GetMapping("/call/{service}")
  String call(@PathVariable String service) {
    return client.getForObject("http://" + service + "/name", String.class);
  }

  public static void main(String[] arguments) {
    SpringApplication.run(Caller.class, arguments);
  }
}

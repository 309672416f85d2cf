package shop;

import java.util.List;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.core.env.Environment;
import org.springframework.http.HttpStatus;
import org.springframework.http.ResponseEntity;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RequestHeader;
import org.springframework.web.bind.annotation.RestController;

/** A service that registers with Consul and reads its configuration there. test_spring_cloud_consul.py runs it. */
@SpringBootApplication
@RestController
public class Shop {
  private final Environment environment;
  private final DiscoveryClient discovery;

  Shop(Environment environment, DiscoveryClient discovery) {
    this.environment = environment;
    this.discovery = discovery;
  }

  @GetMapping("/alive")
  ResponseEntity<Void> alive(@RequestHeader(name = "X-Token", defaultValue = "") String token) {
    return new ResponseEntity<>(token.equals("sesame") ? HttpStatus.OK : HttpStatus.UNAUTHORIZED);
  }

  @GetMapping("/greeting")
  String greeting() {
    return environment.getProperty("greeting", "none");
  }

  @GetMapping("/ports")
  List<Integer> ports() {
    return discovery.getInstances("shop").stream().map(instance -> instance.getPort()).toList();
  }

  public static void main(String[] arguments) {
    SpringApplication.run(Shop.class, arguments);
  }
}

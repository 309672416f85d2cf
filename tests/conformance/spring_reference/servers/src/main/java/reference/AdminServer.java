package reference;

import de.codecentric.boot.admin.server.config.EnableAdminServer;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;

/** Spring Boot Admin, which finds its instances through Eureka's API. */
@EnableAutoConfiguration
@EnableAdminServer
public class AdminServer {
  public static void main(String[] arguments) {
    SpringApplication.run(AdminServer.class, arguments);
  }
}

"""Spring Boot Admin reads the registry through Eureka's API."""

import json
import subprocess

from harness import wait_until
from harness.auth import ask_http
from harness.java import needs_maven
from harness.program import find_build_directory


@needs_maven
def test_an_instance_of_another_api_is_listed_with_its_health(start_spring, member):
    # The member's own port answers /actuator/health, so it can stand for the instance.
    line = [find_build_directory() / "cairn", "--endpoints", member.endpoint, "--timeout=60s", "service", "register"]
    subprocess.run([*line, "native", member.ports["spring-config"], "--id", "a"], check=True)
    properties = {
        "eureka.client.service-url.defaultZone": f"http://{member.ports['eureka']}/eureka/",
        "eureka.client.jersey.enabled": "false",  # Only Eureka's server brings Jersey along.
        "spring.boot.admin.discovery.services": "native",
    }
    with start_spring("AdminServer", properties) as admin:

        def statuses():
            listed = json.loads(ask_http(admin, "GET", "/applications", headers={"Accept": "application/json"})[2])
            return {each["name"]: each["status"] for each in listed}

        wait_until(lambda: statuses() == {"NATIVE": "UP"}, 120, "Spring Boot Admin to list the instance")

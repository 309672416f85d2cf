"""The starter beside Spring Cloud Consul, whose instance has another id than the starter's client."""

from applications import SECONDS
from harness import wait_until
from harness.consul import ConsulApi
from harness.java import needs_maven
from harness.spring_streams import Team

pytestmark = needs_maven


def test_the_guard_finds_the_instance_that_spring_cloud_consul_registers(shop_of, cluster):
    team, consul = Team(cluster.root), ConsulApi(cluster.endpoints[0])
    host, port = cluster.members[0].ports["consul"].split(":")
    settings = {
        "spring.cloud.consul.host": host,
        "spring.cloud.consul.port": port,
        "spring.cloud.consul.discovery.health-check-interval": "1s",
        "management.endpoints.web.exposure.include": "health",
    }
    team.publish({"pool.size": 5})
    with shop_of("3.5.16", team.tenant, cluster.members, settings, maven=["-Pconsul"]) as shop:
        shop.start()
        (entry,) = wait_until(lambda: consul.get("health/service/shop?passing"), SECONDS, "a healthy instance", 0.2)
        (client,) = team.clients()
        assert entry["Service"]["ID"] == f"shop-{shop.port}" != client.client_id
        # A shared source has no service of its own name.
        shared = team.publish({"pool.size": 6}, "default/application", rollout={"bake_s": 600}).rollout
        assert [each.service for each in shared.services] == ["shop"]
        assert [each.service for each in team.roll_out({"pool.size": 7}).rollout.services] == ["shop"]
        team.await_applied(1)
        consul.put(f"agent/service/maintenance/shop-{shop.port}?enable=true")
        wait_until(lambda: "1 of 1 canaries are unhealthy" in team.rollout().concern, SECONDS, "the concern", 0.2)

"""Pages of the console's lists come from indexes. They equal the pages of a search that every name matches."""

import random

from harness.auth import AuthCluster


def test_ordered_pages_of_configurations(server):
    with AuthCluster(server, members=3) as cluster:
        config, other, pick = cluster.root.Config, cluster.caller(2).Config, random.Random(1)
        names = [f"acme/prod/app{number:02}" for number in range(30)]
        for name in pick.sample(names, len(names)):
            config.Publish(namespace=name, edit={"set": [{"key": "a", "value": "1"}]})
        config.EditDraft(namespace="acme/prod/app00-draft", draft="next", edit={"set": [{"key": "a", "value": "1"}]})
        config.DeleteConfig(namespace=names[3])
        for name in names[20:24]:
            plan = {"steps": [{"selectors": [{"percent": 10}]}]}
            config.Publish(namespace=name, edit={"set": [{"key": "a", "value": "2"}]}, rollout=plan)
        config.AbortRollout(namespace=names[22])
        other.GetConfig(namespace=names[28])
        watch = other.WatchConfig.stream(namespace=names[28], client={"id": "web-1"})
        report = {"client_id": "web-1", "version": next(watch).version, "rejected": True}
        assert other.ReportConfig(namespace=names[28], **report).counted

        worst = config.ListConfigs(order="CONFIG_ORDER_WORST_FIRST", limit=3)
        assert [one.namespace for one in worst.configs] == [names[28], names[22], names[20]]
        assert (worst.counts.total, worst.counts.rejected, worst.counts.aborted, worst.counts.rolling_out) == (
            30,
            1,
            1,
            3,
        )
        for order in ("CONFIG_ORDER_WORST_FIRST", "CONFIG_ORDER_NEWEST_FIRST"):
            whole = config.ListConfigs(order=order, search="acme", limit=100)
            for offset in range(0, 36, 4):
                for search in ("", "acme"):
                    page = config.ListConfigs(order=order, search=search, offset=offset, limit=4)
                    assert list(page.configs) == whole.configs[offset : offset + 4]
                    assert (page.counts, page.more) == (whole.counts, offset + 4 < len(whole.configs))


def test_pages_of_instances(server):
    with AuthCluster(server) as cluster:
        registry, pick = cluster.root.Registry, random.Random(1)
        names = [{"service": f"s{number % 4}", "id": f"i{number}"} for number in range(40)]
        registry.Register(instances=[name | {"address": "10.0.0.1"} for name in names])
        for name in pick.sample(names, 9):
            registry.SetStatus(instance=name, state=f"INSTANCE_STATE_{pick.choice(['WARNING', 'CRITICAL'])}")
        for only_unhealthy in (False, True):
            whole = registry.ListInstances(search=["i"], only_unhealthy=only_unhealthy)
            assert 31 <= whole.healthy < whole.total == len(names)
            for offset in range(0, 45, 3):
                page = registry.ListInstances(offset=offset, limit=3, only_unhealthy=only_unhealthy)
                assert list(page.instances) == whole.instances[offset : offset + 3]
                assert (page.total, page.healthy) == (whole.total, whole.healthy)
                assert page.more == (offset + 3 < len(whole.instances))

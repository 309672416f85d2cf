"""Consul's files of services and checks, and `consul reload`."""

import json
import signal

import pytest
from harness import wait_until
from harness.auth import AuthCluster, add_user, fixed_token, grant
from harness.consul import WAIT_SECONDS
from harness.consul_agent import ConsulAgent


@pytest.fixture
def cluster(server):
    with AuthCluster(server, 1) as running:
        yield running


def save(folder, name, content, encoding="utf-8"):
    (folder / name).write_text(content if isinstance(content, str) else json.dumps(content, indent=1), encoding)


def checks_of(agent):
    return {name: check["Status"] for name, check in agent.api.get("agent/checks").items()}


def await_checks(agent, **expected):
    wait_until(lambda: checks_of(agent) == expected, WAIT_SECONDS, str(expected), every=0.1)


def test_a_reload_follows_the_folder_and_leaves_the_programs_services(cli, cluster, tmp_path):
    script = {"id": "script", "args": ["sh", "-c", f"echo well; exit $(cat {tmp_path}/code)"], "interval": "1s"}
    ttl = {"id": "ttl", "ttl": "1h"}
    save(tmp_path, "code", "0")
    web = {"name": "web", "port": 80, "enable_tag_override": True, "checks": [script, ttl]}
    save(tmp_path, "web.json", {"service": web})
    save(tmp_path, "more.json", {"datacenter": "dc1", "services": [{"name": "a"}, {"name": "b"}]}, "utf-16")
    save(tmp_path, "check.json", {"check": {"name": "node", "args": ["true"], "interval": "1s"}}, "utf-8-sig")
    save(tmp_path, "consul.hcl", 'data_dir = "/opt/consul"\nacl {\n  tokens {\n    service = "x"\n  }\n}\n')
    with ConsulAgent(cli, cluster.endpoints, config_dir=tmp_path) as agent:
        await_checks(agent, script="passing", node="passing", ttl="critical")
        assert "well" in agent.api.get("agent/checks")["script"]["Output"]
        agent.api.register("program")
        assert set(agent.api.get("agent/services")) == {"web", "a", "b", "program"}
        save(tmp_path, "code", "1")
        await_checks(agent, script="warning", node="passing", ttl="critical")

        save(tmp_path, "web.json", {"service": {"name": "web", "port": 81, "check": script}})
        save(tmp_path, "more.json", {"service": {"name": "a"}})
        (tmp_path / "check.json").unlink()
        assert agent.api.put("agent/reload") is None
        assert set(agent.api.get("agent/services")) == {"web", "a", "program"}
        assert (checks_of(agent), agent.api.get("agent/service/web")["Port"]) == ({"script": "warning"}, 81)

        # A script ends with its file, also if a program has registered the service since.
        agent.api.register("web")
        (tmp_path / "web.json").unlink()
        agent.process.send_signal(signal.SIGHUP)
        await_checks(agent)
        agent.stop()
        (tmp_path / "more.json").unlink()
        agent.start()
        wait_until(lambda: set(agent.api.get("agent/services")) == {"web", "program"}, WAIT_SECONDS, "the removal")


def test_the_scripts_of_a_node_return_with_their_files(cli, cluster, tmp_path):
    save(tmp_path, "all.json", {"checks": [{"name": name, "args": ["true"], "interval": "1s"} for name in "abc"]})
    with ConsulAgent(cli, cluster.endpoints, config_dir=tmp_path) as agent:
        await_checks(agent, a="passing", b="passing", c="passing")
        agent.api.put("catalog/deregister", {"Node": "127.0.0.1"})
        agent.restart()
        await_checks(agent, a="passing", b="passing", c="passing")
        (tmp_path / "all.json").unlink()
        agent.api.put("agent/reload")
        assert checks_of(agent) == {}


def test_a_restart_undoes_no_decision_and_a_reload_only_a_removal(cli, cluster, tmp_path):
    save(tmp_path, "all.json", {"services": [{"name": "removed"}, {"name": "drained"}]})
    with ConsulAgent(cli, cluster.endpoints, config_dir=tmp_path) as agent:
        agent.api.put("agent/reload")
        agent.stop(signal.SIGKILL)
        cluster.root.Registry.Deregister(instances=[{"service": "removed", "id": "127.0.0.1/removed"}])
        cluster.root.Registry.Drain(instance={"service": "drained", "id": "127.0.0.1/drained"})
        save(tmp_path, "new.json", {"service": {"name": "new"}})
        agent.start()
        agent.wait_for_log("no longer this agent's")
        assert set(agent.api.get("agent/services")) == {"drained", "new"}
        agent.api.put("agent/reload")
        assert set(agent.api.get("agent/services")) == {"drained", "new", "removed"}
        assert cluster.root.Registry.Discover(service="drained").instances[0].draining


@pytest.mark.parametrize(
    ("name", "content", "told"),
    [
        ("web.json", '{"service":\n{"name": "web", "token": "sesame",}}', "line 2 is no valid JSON"),
        ("web.json", "", "line 1 is no valid JSON"),
        ("web.json", "[" * 100_000, "no valid JSON"),
        ("web.json", {"service": {"name": "web", "prot": 1}}, "Port"),
        ("web.json", {"service": "web"}, "no JSON object"),
        ("db.hcl", 'service {\n  name = "db"\n}\n', "consul services register {folder}/db.hcl"),
    ],
    ids=["comma", "empty", "deep", "field", "shape", "hcl"],
)
def test_a_bad_file_is_named_and_keeps_what_it_had(cli, cluster, tmp_path, name, content, told):
    save(tmp_path, "web.json", {"service": {"name": "web"}})
    with ConsulAgent(cli, cluster.endpoints, config_dir=tmp_path) as agent:
        agent.api.put("agent/reload")
        save(tmp_path, name, content)
        save(tmp_path, "new.json", {"service": {"name": "new"}})
        answer = agent.api.ask("PUT", "agent/reload")
        assert answer.status == 500 and name in answer.text and told.format(folder=tmp_path) in answer.text
        assert "sesame" not in answer.text + agent.log()
        assert set(agent.api.get("agent/services")) == {"web", "new"}


def test_a_script_that_every_user_could_change_does_not_run(cli, cluster, tmp_path):
    save(tmp_path, "a.json", {"check": {"name": "a", "Ar_gs": ["touch", f"{tmp_path}/ran"], "interval": "1s"}})
    save(tmp_path, "b.json", {"service": {"name": "b"}})
    for name in ("a.json", "b.json"):
        (tmp_path / name).chmod(0o666)
    with ConsulAgent(cli, cluster.endpoints, config_dir=tmp_path) as agent:
        assert "chmod o-w" in agent.api.ask("PUT", "agent/reload").text
        assert (checks_of(agent), set(agent.api.get("agent/services"))) == ({}, {"b"})
        (tmp_path / "a.json").chmod(0o644)
        agent.api.put("agent/reload")
        await_checks(agent, a="passing")


def test_a_file_brings_its_token(cli, cluster, tmp_path):
    cluster.enable()
    for user in ("web", "nobody"):
        add_user(cluster.root, user)
    grant(cluster.root, "web", "service write", namespace="default", name="web")
    save(tmp_path, "token", fixed_token(cluster.root, "nobody"))
    save(tmp_path, "web.json", {"service": {"name": "web", "token": fixed_token(cluster.root, "web")}})
    save(tmp_path, "db.json", {"service": {"name": "db"}})
    with ConsulAgent(cli, cluster.endpoints, config_dir=tmp_path, default_token_file=tmp_path / "token") as agent:
        answer = agent.api.ask("PUT", "agent/reload")
        assert "db.json: Permission denied" in answer.text and "web.json" not in answer.text
        assert len(cluster.root.Registry.Discover(service="web").instances) == 1


def test_a_folder_that_was_named_must_exist(cli, cluster, tmp_path):
    with ConsulAgent(cli, cluster.endpoints, config_dir=tmp_path / "missing") as agent:
        assert "missing cannot be read" in agent.api.ask("PUT", "agent/reload").text
        agent.api.register("web")

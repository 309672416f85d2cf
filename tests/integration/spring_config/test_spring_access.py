"""Logins, rights, the audit log and TLS."""

import json

import pytest
from harness.auth import DENIED, add_user, ask_http, basic, fixed_token, grant, revoke, secured
from harness.eureka import Eureka
from harness.secret_keys import new_key, write_keys
from harness.tls import TlsCluster, enable_auth
from harness.waiting import wait_until
from spring_tenant import Tenant

SOURCES = ["acme/prod/shop", "acme/prod/application", "acme/default/shop", "acme/default/application"]


@pytest.fixture(scope="module")
def audit_log(tmp_path_factory):
    return tmp_path_factory.mktemp("audit") / "audit.jsonl"


@pytest.fixture(scope="module")
def acme(server, audit_log):
    with secured(server, flags=[f"--audit-log={audit_log}", "--audit-reads"]) as cluster:
        tenant = Tenant(cluster, "acme")
        tenant.publish("prod/shop", {"password": "Value-Qx7"})
        yield tenant


def add_reader(acme, name):
    acme.cluster.user(name)
    for source in SOURCES:
        grant(acme.cluster.root, name, "config read", source)
    return basic(name)


def test_a_client_logs_in_with_a_password_or_a_token(acme):
    password = add_reader(acme, "ann")
    token = {"Authorization": f"Bearer {fixed_token(acme.cluster.root, 'ann')}"}
    for login in (password, token):
        assert acme.json("shop-prod.json", headers=login) == {"password": "Value-Qx7"}
    for login in ({}, basic("ann", "wrong")):
        status, headers, _ = acme.ask("shop/prod", headers=login)
        assert status == 401 and headers["WWW-Authenticate"].startswith("Basic")


def test_a_fixed_token_is_a_password_for_any_name(acme):
    add_reader(acme, "tom")
    token = fixed_token(acme.cluster.root, "tom")
    for name in ("tom", "user", "root"):
        assert acme.json("shop-prod.json", headers=basic(name, token)) == {"password": "Value-Qx7"}
        assert acme.refusal("cart/prod", headers=basic(name, token))[0] == 403
    unknown = "00000000-0000-4000-8000-000000000000"
    assert acme.ask("shop/prod", headers=basic("tom", unknown))[0] == 401
    acme.cluster.root.Auth.UserChangePassword(name="tom", password=unknown)
    assert acme.ask("shop/prod", headers=basic("tom", unknown))[0] == 200


def test_probes_need_no_login(acme):
    for port in ("spring-config", "eureka"):
        for path in ("/", "/health", "/actuator/health", "/actuator/health/liveness", "/actuator/health/readiness"):
            status, _, text = ask_http(acme.cluster.members[0].ports[port], "GET", path)
            assert (status, json.loads(text)) == (200, {"status": "UP"})


def test_reads_without_a_quorum_accept_a_password_that_the_member_has_not_seen(server):
    with secured(server, members=3) as cluster:
        tenant, member = Tenant(cluster, "acme"), cluster.members[0]
        tenant.publish("prod/shop", {"a": "1"})
        for name in ("ann", "bob", "cy"):
            add_user(cluster.root, name)
        grant(cluster.root, "ann", "config read", "acme", prefix=True)
        token = basic("user", fixed_token(cluster.root, "ann"))
        assert tenant.ask("shop/prod", headers=token)[0] == 200
        for other in cluster.members[1:]:
            other.kill()
        wait_until(lambda: "x-cairn-stale-ms" in tenant.ask("shop/prod", headers=token)[1], 60, "no leader")
        assert tenant.ask("shop/prod", headers=basic("ann", "wrong"))[0] == 401
        assert tenant.json("shop-prod.json", headers=basic("ann")) == {"a": "1"}
        assert Eureka(member, basic("bob")).status("GET", "apps") == 200
        assert ask_http(member.ports["registry"], "GET", "/v1/config/list", headers=basic("cy"))[0] in (503, 504)
        for port in ("spring-config", "eureka"):
            assert ask_http(member.ports[port], "GET", "/actuator/health")[0] == 200


def test_each_source_needs_the_right_even_if_it_does_not_exist(acme):
    login = add_reader(acme, "bob")
    for source in SOURCES:
        revoke(acme.cluster.root, "bob", "config read", source)
        for path in ("shop/prod", "shop-prod.yml"):
            status, message = acme.refusal(path, headers=login)
            assert status == 403 and f'config read on "{source}"' in message
        grant(acme.cluster.root, "bob", "config read", source)
        assert acme.ask("shop/prod", headers=login)[0] == 200
    for path in ("shop/prod,eu", "cart/prod"):
        assert acme.refusal(path, headers=login)[0] == 403
    assert Tenant(acme.cluster, "other").refusal("shop/prod", headers=login)[0] == 403


def test_the_audit_log_has_reads_and_refusals_and_no_values(acme, audit_log):
    login = add_reader(acme, "eve")
    acme.text("shop/prod", headers=login, source=7)
    acme.refusal("cart/test", headers=login, source=7)
    wait_until(lambda: "acme/test/cart" in audit_log.read_text(), 60, "the refusal in the audit log")
    events = [json.loads(line) for line in audit_log.read_text().splitlines()]
    events = [event for event in events if event["address"] == "127.0.0.7" and event["target"] != "log in"]
    assert {(event["user"], event["api"], event["call"]) for event in events} == {("eve", "spring-config", "GET /*")}
    expected = [(f'config read on "{source}"', "ok") for source in SOURCES]
    expected.append(('config read on "acme/test/cart"', DENIED[1]))
    assert [(event["target"], event["result"]) for event in events] == expected
    assert "Value-Qx7" not in audit_log.read_text()


def test_a_certificate_is_a_login_over_tls(server):
    with TlsCluster(server, members=1) as cluster:
        publication = {"namespace": "acme/prod/shop", "edit": {"set": [{"key": "a", "value": "1"}]}}
        assert cluster.ask(0, "POST", "/v1/config/publish", json.dumps(publication))[0] == 200
        enable_auth(cluster.endpoints[0], cluster.credentials(), {"ann": b"a"})
        target = "/acme/shop-prod.properties"
        assert cluster.ask(0, "GET", target, port="spring-config") == (200, b"a: 1\n")
        assert cluster.ask(0, "GET", target, port="spring-config", identity=cluster.ca.issue("ann"))[0] == 403


def test_a_profile_with_a_dash_needs_only_the_rights_on_its_own_sources(acme):
    login = add_reader(acme, "dora")
    acme.publish("eu-test/shop", {"region": "west"})
    for source in ("acme/eu-test/shop", "acme/eu-test/application"):
        grant(acme.cluster.root, "dora", "config read", source)
    assert acme.json("shop-eu-test.json", headers=login) == {"region": "west"}


def test_a_shared_answer_shows_no_secret_to_a_caller_without_the_right(server, tmp_path):
    with secured(server, flags=[f"--secret-key-file={write_keys(tmp_path / 'keys', new_key())}"]) as cluster:
        tenant = Tenant(cluster, "acme")
        edit = {"set": [{"key": "password", "value": "Value-Qx7", "secret": True}]}
        cluster.root.Config.Publish(namespace=SOURCES[0], edit=edit, understands_secrets=True)
        ann, bob = add_reader(tenant, "ann"), add_reader(tenant, "bob")
        grant(cluster.root, "ann", "config reveal", SOURCES[0])
        for path in ("shop/prod", "shop-prod.yml") * 2:
            assert "Value-Qx7" in tenant.ask(path, headers=ann)[2]
            assert tenant.refusal(path, headers=bob)[0] == 403

"""Files that `cairn agent` renders from the instances of services."""

import contextlib
import http.server
import os
import signal
import subprocess
import threading
import urllib.request

import pytest
from harness import wait_until
from harness.agent import SECONDS
from harness.cluster import free_port
from harness.gossip import call

NAME = "acme/prod/proxy"
WEB = "{{#CAIRN_SERVICE_web}}{{CAIRN_HOST_PORT}};{{/CAIRN_SERVICE_web}}"


def cairn(agent, *arguments):
    command = [agent.cli, "--endpoints", ",".join(agent.endpoints), "--timeout", "30s", *arguments]
    done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=2 * SECONDS)
    assert done.returncode == 0, done.stderr


def configure(agent, template, settings="", watch="[web]"):
    (agent.path / "template").write_text(template)
    target = agent.path / "target"
    file = f"template: {agent.path}/template, target: {target}, debounce: 20ms{settings}"
    agent.write(f"watch: {watch}\nfiles:\n  - {{{file}}}\n")
    return target


def wait_for_text(agent, target, text):
    def has_text():
        assert target.read_text() == text, agent.log()
        return True

    wait_until(has_text, SECONDS, f"the text {text!r}")


def test_a_file_lists_the_healthy_instances(agent):
    target = configure(
        agent,
        "{{#CAIRN_SERVICE_my_web}}{{CAIRN_ID}} {{CAIRN_HOST_PORT}} {{CAIRN_WEIGHT}} {{CAIRN_META_rack_no}}"
        "{{#CAIRN_TAG_canary}} canary{{/CAIRN_TAG_canary}}"
        "{{#CAIRN_SERVICE_my_web_separator}}, {{/CAIRN_SERVICE_my_web_separator}}{{/CAIRN_SERVICE_my_web}}"
        "{{#CAIRN_NO_SERVICE_my_web}}none{{/CAIRN_NO_SERVICE_my_web}}",
        watch="[my-web]",
    )
    agent.start()
    wait_for_text(agent, target, "none")
    register = ["service", "register", "my-web"]
    cairn(agent, *register, "10.0.0.3", "--id", "without-port")
    cairn(agent, *register, "10.0.0.1:80", "--id", "a", "--tag", "canary", "--meta", "rack-no=7")
    cairn(agent, *register, "[2001:db8::1]:81", "--id", "b", "--weight", "5")
    wait_for_text(agent, target, "a 10.0.0.1:80 1 7 canary, b [2001:db8::1]:81 5 ")
    cairn(agent, "service", "drain", "my-web", "a")
    wait_for_text(agent, target, "b [2001:db8::1]:81 5 ")


def test_instances_are_followed_after_a_rejected_release(agent):
    cairn(agent, "config", "set", NAME, "mode", "good")
    target = configure(agent, "{{mode}} " + WEB, f', config: {NAME}, check: [grep, -q, good, "{{}}"]')
    agent.start()
    wait_for_text(agent, target, "good ")
    cairn(agent, "config", "set", NAME, "mode", "bad")
    agent.wait_for_log("file not changed")
    cairn(agent, "service", "register", "web", "10.0.0.1:80")
    wait_for_text(agent, target, "good 10.0.0.1:80;")

    assert agent.stop() == 0
    agent.start()
    cairn(agent, "service", "register", "web", "10.0.0.2:80")
    wait_for_text(agent, target, "good 10.0.0.1:80;10.0.0.2:80;")


def test_a_file_catches_up_after_a_failed_check_and_a_failed_reload(agent):
    check = agent.path / "check"
    check.write_text(f"! rm {agent.path}/unresolved || {{ echo version 1; echo unknown host; exit 1; }}")
    target = configure(agent, WEB, f', check: [sh, {check}, "{{}}"], reload: [sh, -c, "! rm {agent.path}/busy"]')
    (agent.path / "unresolved").touch()
    cairn(agent, "service", "register", "web", "10.0.0.1:80")
    agent.start()
    agent.wait_for_log("file in place")
    assert "check ended with 1: version 1 | unknown host" in agent.log()
    (agent.path / "busy").touch()
    cairn(agent, "service", "deregister", "web", "10.0.0.1:80")
    agent.wait_for_log("reload ended with 1")
    wait_for_text(agent, target, "")


def test_what_others_register_stays_text(agent):
    fields = "{{CAIRN_HOST_PORT}} {{CAIRN_ID}} {{CAIRN_ZONE}} {{CAIRN_VERSION}} {{CAIRN_META_a}}"
    escaped = '"{{CAIRN_META_b:json_escape}}" {{CAIRN_META_c:none}}'
    target = configure(agent, f"{{{{#CAIRN_SERVICE_web}}}}{fields} {escaped};{{{{/CAIRN_SERVICE_web}}}}")
    text = 'a;}$(b)"#'
    cairn(agent, "service", "register", "web", f"{text}:80", "--id", "odd")
    cairn(agent, "service", "register", "web", "--id", "option", "--", "-rf:80")
    options = ["--id", text, "--zone", "x `y`", "--version", "1.0+é"]
    options += ["--meta", "a=/p\n\u2028", "--meta", f"b={text}", "--meta", "c=x y"]
    cairn(agent, "service", "register", "web", "db_1.example.com:80", *options)
    agent.start()
    wait_for_text(agent, target, 'db_1.example.com:80 a____b___ x__y_ 1.0+é /p__ "a;}$(b)\\"#" x y;')
    assert "instance odd of web is left out" in agent.log()
    assert "{{CAIRN_ZONE}} of instance" in agent.log()


def test_nothing_is_rendered_before_the_list_has_arrived(agent):
    cairn(agent, "service", "register", "web", "10.0.0.1:80")
    target = configure(agent, WEB)
    members, nobody = agent.endpoints, [f"127.0.0.1:{free_port()}"]

    def start_without_a_cluster():
        agent.endpoints = nobody
        agent.start()
        return agent.get("/health")["files"][0]

    assert start_without_a_cluster()["error"] == "the instances of web have not arrived yet"
    assert agent.stop() == 0
    assert not target.exists()

    agent.endpoints = members
    agent.start()
    wait_for_text(agent, target, "10.0.0.1:80;")
    assert agent.stop() == 0

    # The cached list does not replace a file, but it creates a missing one.
    target.write_text("newer")
    assert "have not arrived" in start_without_a_cluster()["error"]
    assert agent.stop() == 0
    assert target.read_text() == "newer"
    target.unlink()
    start_without_a_cluster()
    wait_for_text(agent, target, "10.0.0.1:80;")


@pytest.mark.parametrize(
    ("template", "settings", "watch", "error"),
    [
        (WEB, "", "[db]", "names no watched service"),
        (WEB, f", config: {NAME}", "[]", "names no watched service"),
        (WEB, "", "[web, {namespace: prod, service: web}]", "fits 2 watched services"),
        (WEB, ", zone: east", "[web]", "only has an effect together with config"),
        ("text", "", "[web]", "it needs config"),
        (WEB.replace("_web", "_prod_web"), "", "[web, {namespace: prod, service: web}]", ""),
        ("{{#CAIRN_SERVICE_URL}}an item{{/CAIRN_SERVICE_URL}}", f", config: {NAME}", "[]", ""),
    ],
)
def test_the_services_of_a_template_are_checked(agent, template, settings, watch, error):
    configure(agent, template, settings, watch)
    command = [agent.cli, "agent", "--config", str(agent.file), "--check"]
    done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=SECONDS)
    assert done.returncode == (2 if error else 0), done.stderr
    assert error in done.stderr


class Backend(http.server.ThreadingHTTPServer):
    """Answers every request with its own port."""

    daemon_threads = False  # server_close waits for open requests

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            body = str(self.server.server_port).encode()
            self.send_response(200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *arguments):
            pass

    def __init__(self):
        super().__init__(("127.0.0.1", 0), self.Handler)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def stop(self):
        self.shutdown()
        self.server_close()


HAPROXY = """\
defaults
  mode http
  retries 0
  timeout connect 30s
  timeout client 30s
  timeout server 30s
  option idle-close-on-response
listen web
  bind 127.0.0.1:PORT_OF_PROXY
  balance roundrobin
{{#CAIRN_SERVICE_web}}  server {{CAIRN_ADDRESS}}_{{CAIRN_PORT}} {{CAIRN_HOST_PORT}}
{{/CAIRN_SERVICE_web}}
"""


def test_haproxy_loses_no_request_while_an_instance_drains(agent):
    drain_behind_haproxy(
        agent,
        register=lambda name, address: cairn(agent, "service", "register", "web", address, "--id", name),
        drain=lambda name, _: cairn(agent, "service", "drain", "web", name),
    )


def test_haproxy_loses_no_request_while_an_instance_drains_by_gossip(pool):
    owner = pool.add()
    drain_behind_haproxy(
        pool.add(start=False),
        register=lambda name, address: owner.register("web", address, id=name),
        drain=lambda name, address: owner.register("web", address, id=name, state="draining"),
    )


def drain_behind_haproxy(agent, register, drain):
    port = free_port()
    pid_file = agent.path / "haproxy.pid"
    reload = agent.path / "reload"
    reload.write_text(f'#!/bin/sh\n[ ! -e {pid_file} ] || kill -USR2 "$(cat {pid_file})"\n')
    reload.chmod(0o755)
    settings = f', check: [/usr/sbin/haproxy, -c, -f, "{{}}"], reload: [{reload}]'
    target = configure(agent, HAPROXY.replace("PORT_OF_PROXY", str(port)), settings)
    answers, failures, finished = [], [], threading.Event()

    def ask():
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/", timeout=SECONDS) as answer:
            return int(answer.read())

    def keep_asking():
        while not finished.is_set():
            try:
                answers.append(ask())
            except OSError as error:
                failures.append(error)

    with contextlib.ExitStack() as stack:
        stays, drains = Backend(), Backend()
        for name, backend in ("stays", stays), ("drains", drains):
            stack.callback(backend.stop)
            register(name, f"127.0.0.1:{backend.server_port}")
        agent.start()
        agent.wait_for_log("file in place")
        command = ["/usr/sbin/haproxy", "-W", "-db", "-f", str(target)]
        haproxy = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *command], start_new_session=True)
        stack.callback(haproxy.wait)
        stack.callback(os.killpg, haproxy.pid, signal.SIGKILL)
        wait_until(ask, SECONDS, "an answer through HAProxy")
        pid_file.write_text(str(haproxy.pid))

        client = threading.Thread(target=keep_asking)
        client.start()
        stack.callback(client.join)
        stack.callback(finished.set)
        wait_until(lambda: len(answers) > 100 and len(set(answers)) == 2, SECONDS, "answers of both instances")
        drain("drains", f"127.0.0.1:{drains.server_port}")
        wait_until(lambda: set(answers[-50:]) == {stays.server_port}, SECONDS, "answers of one instance only")
        drains.stop()
        count = len(answers)
        wait_until(lambda: len(answers) > count + 100, SECONDS, "answers after the instance has stopped")
    assert failures == []


def test_dns_follows_each_service_apart_and_a_reload(agent):
    dns_port = free_port()
    agent.write(f"watch: [one, two]\ndns: 127.0.0.1:{dns_port}\ndns-domain: site\n")
    agent.start()

    def expect(*wanted):
        command = ["dig", "@127.0.0.1", "-p", str(dns_port), "+short", "one.service.site", "two.service.site"]
        wait_until(lambda: subprocess.check_output(command, text=True).split() == list(wanted), SECONDS, wanted)

    cairn(agent, "service", "register", "one", "10.0.0.1:80", "--id", "a")
    cairn(agent, "service", "register", "two", "10.0.0.2:80", "--id", "a")
    expect("10.0.0.1", "10.0.0.2")
    cairn(agent, "service", "register", "two", "10.0.0.3:80", "--id", "a")
    expect("10.0.0.1", "10.0.0.3")
    agent.write(f"watch: [two]\ndns: 127.0.0.1:{dns_port}\ndns-domain: site\n")
    agent.process.send_signal(signal.SIGHUP)
    expect("10.0.0.3")


def test_with_a_cluster_the_agent_answers_for_watched_services_and_does_not_gossip(agent):
    dns_port = free_port()
    agent.write(f"watch: [web]\ndns: 127.0.0.1:{dns_port}\ndns-domain: site\n")
    agent.start()

    def dig(*question):
        command = ["dig", "@127.0.0.1", "-p", str(dns_port), *question]
        return subprocess.run(command, capture_output=True, text=True, check=True).stdout

    cairn(agent, "service", "register", "web", "10.0.0.1:80", "--id", "a")
    wait_until(lambda: dig("+short", "web.service.site") == "10.0.0.1\n", SECONDS, "the address")
    _, answer, headers = call(agent.port, "GET", "/discover/web")
    assert (answer, headers["X-Cairn-Source"]) == ({"address": "10.0.0.1:80"}, "registry")
    cairn(agent, "service", "drain", "web", "a")
    wait_until(lambda: dig("+short", "web.service.site") == "", SECONDS, "no address")
    assert "SERVFAIL" in dig("other.service.site")
    assert call(agent.port, "POST", "/register", {"name": "web", "address": "10.0.0.2"})[0] == 405
    assert call(agent.port, "GET", "/gossip/members")[0] == 404
    sockets = subprocess.run(["ss", "-Hanup"], capture_output=True, text=True, check=True).stdout.splitlines()
    assert [line.split()[3] for line in sockets if f"pid={agent.process.pid}," in line] == [f"127.0.0.1:{dns_port}"]

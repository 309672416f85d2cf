"""Follows docs/guides/feature-flags.md with OpenFeature's flagd providers for Python and Node."""

import contextlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import urllib.request

import pytest
from harness import Cluster, wait_until
from harness.api import SOURCE_ROOT
from harness.cluster import free_port
from harness.logins import client_of
from harness.pages import contains, read_steps
from harness.time_limit import untimed
from projects import run

FLAGS, SECONDS = "acme/prod/flags", 60
INSTALL, START, CHANGE, SWITCH_BACK = read_steps((SOURCE_ROOT / "docs/guides/feature-flags.md").read_text())
GOOD = {"state": "ENABLED", "variants": {"on": True}, "defaultVariant": "on"}


class Shop:
    def __init__(self, folder, language, cli, cluster, stack):
        self.folder, self.language, self.port, self.stack = folder, language, free_port(), stack
        self.cluster, self.cairn = cluster, client_of(cli, cluster)
        shutil.copytree(SOURCE_ROOT / "client/examples/flags", folder)
        for name in ("agent.yaml", "shop.py", "shop.js"):
            (folder / name).write_text(self._adapted((folder / name).read_text()))
        path = f"{folder}/venv/bin:{pathlib.Path(cli).resolve().parent}:{os.environ['PATH']}"
        self.variables = os.environ | {"PATH": path, "CAIRN_ENDPOINTS": ",".join(cluster.endpoints)}
        with untimed():
            run(["bash", "-ec", INSTALL.text if language == "python" else "npm install"], cwd=folder)

    def _adapted(self, text):
        text = text.replace("9100", str(self.port))
        return text if self.language == "python" else text.replace("python3", "node").replace(".py", ".js")

    def shell(self, text, expected=()):
        """The programs that it starts live until the test ends."""
        with (self.folder / "printed").open("w") as output:
            shell = subprocess.Popen(
                ["bash", "-ec", self._adapted(text)],
                env=self.variables,
                cwd=self.folder,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                start_new_session=True,
            )
        self.stack.callback(kill_group, shell.pid)
        code, printed = shell.wait(SECONDS), (self.folder / "printed").read_text()
        assert code == 0 and contains(printed, [self._adapted(line) for line in expected]), printed

    def start(self):
        self.shell(START.text.replace("2> shop.log &", "2> shop.log & echo $! > shop.pid"), START.expected)

    def restart(self):
        os.kill(int((self.folder / "shop.pid").read_text()), signal.SIGKILL)
        wait_until(lambda: not self._answers(), SECONDS, "the end of the shop")
        self.shell("python3 shop.py 2> shop.log & echo $! > shop.pid")
        wait_until(self._answers, SECONDS, "the shop")

    def _answers(self):
        with contextlib.suppress(OSError):
            return self._get("health") is not None
        return False

    def _get(self, path):
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"http://127.0.0.1:{self.port}/{path}", timeout=SECONDS) as answer:
            return answer.read().decode().strip()

    def users_with_cart(self):
        """Of 10,000 users."""
        parts = (",".join(f"user{n}" for n in range(first, first + 1000)) for first in range(0, 10_000, 1000))
        return {user for part in parts for user in self._get(f"cart/{part}").split(",")}

    def roll_out(self, name, value, form="json"):
        """Returns what the watch of the rollout has printed. It must abort."""
        self.cairn("config", "set", FLAGS, name, value, "--format", form, "--draft", form + name)
        options = ["--bake=10m", "--service=shop", "--max-unhealthy=0", "--watch"]
        return self.cairn("config", "rollout", "start", FLAGS, form + name, *options, code=3)


def kill_group(pid):
    with contextlib.suppress(ProcessLookupError):
        os.killpg(pid, signal.SIGKILL)


@pytest.fixture(scope="module")
def first_users():
    """By language."""
    return {}


@pytest.fixture(params=["python", "node"])
def shop(request, server, cli, tmp_path):
    with Cluster(server, members=1) as cluster, contextlib.ExitStack() as stack:
        made = Shop(tmp_path / "flags", request.param, cli, cluster, stack)
        made.start()
        yield made


def test_the_page(shop, first_users):
    before = first_users[shop.language] = shop.users_with_cart()
    assert 2200 <= len(before) <= 2800
    assert all(users == before for users in first_users.values()), "the providers select different users"
    shop.shell(CHANGE.text, CHANGE.expected)
    wait_until(lambda: 7200 <= len(shop.users_with_cart()) <= 7800, SECONDS, "75% of the users", every=1)
    shop.shell(SWITCH_BACK.text, SWITCH_BACK.expected)
    wait_until(lambda: shop.users_with_cart() == before, SECONDS, "the earlier users", every=1)
    shop.cluster.members[0].terminate()
    shop.restart()
    assert shop.users_with_cart() == before


def test_bad_flags_are_stopped(shop):
    before = shop.users_with_cart()
    for flag, form in [(GOOD | {"state": "ON"}, "json"), (GOOD | {"targetting": {}}, "json"), (GOOD, "text")]:
        assert "schema" in shop.cairn("config", "set", FLAGS, "new", json.dumps(flag), "--format", form, code=1)
    assert "rejected: shop-1" in shop.roll_out("new", json.dumps(GOOD | {"defaultVariant": "no"}))
    assert "rejected: shop-1" in shop.roll_out("new", "state: ENABLED\nvariants: {a: 1}\ndefaultVariant: a", "yaml")
    shop.restart()
    assert shop.users_with_cart() == before
    wait_until(lambda: "passing" in shop.cairn("service", "discover", "shop"), SECONDS, "a healthy shop")
    empty_pool = {"state": "ENABLED", "variants": {"none": 0}, "defaultVariant": "none"}
    assert "became unhealthy" in shop.roll_out("pool-size", json.dumps(empty_pool))
    wait_until(lambda: "passing" in shop.cairn("service", "discover", "shop"), SECONDS, "its recovery")

"""Installs the starter once, and builds the application `shop` with that one jar on each version of Boot."""

import contextlib
import functools
import pathlib

import pytest
from applications import Application
from harness import find_build_directory, find_server
from harness.api import SOURCE_ROOT
from harness.folders import cluster_with_secrets
from harness.java import build_java, run_maven

CLOUD_OF_BOOT = {"3.5.16": "2025.0.0", "4.2.0": "2026.0.0"}


@pytest.fixture(scope="session")
def program(request):
    return find_server(request.config.getoption("--server"))


@pytest.fixture(scope="session")
def java_for():
    folder = find_build_directory() / "spring_starter"
    run_maven(SOURCE_ROOT / "client" / "java", folder / "starter", "install")

    @functools.cache
    def build(boot, *options):
        versions = [f"-Dboot={boot}", f"-Dcloud={CLOUD_OF_BOOT[boot]}"]
        return build_java(pathlib.Path(__file__).with_name("shop"), folder / boot, *versions, *options)

    return build


@pytest.fixture(scope="module", params=CLOUD_OF_BOOT)
def boot(request):
    return request.param


@pytest.fixture(scope="module")
def cluster(program, tmp_path_factory):
    with cluster_with_secrets(program, tmp_path_factory.mktemp("keys")) as running:
        yield running


@pytest.fixture(scope="module")
def shop_of(java_for, tmp_path_factory):
    """Gives an application that has not started yet. Its log is printed at its end."""

    @contextlib.contextmanager
    def make(boot, tenant, members, properties=None, maven=()):
        urls = ",".join(member.flag("listen-spring-config-urls") for member in members)
        folder = tmp_path_factory.mktemp("shop")
        application = Application(
            [*java_for(boot, *maven), "shop.Shop"], folder, tenant, {"cairn.urls": urls, **(properties or {})}
        )
        try:
            yield application
        finally:
            application.stop()
            print(application.log()[-8000:])

    return make

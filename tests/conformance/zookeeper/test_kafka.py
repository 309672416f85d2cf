"""A Kafka 3.9 broker that keeps its metadata below a chroot."""

import contextlib
import json

from harness import find_build_directory, find_server, wait_until
from harness import zookeeper as zk
from harness.auth import Caller, add_user, change, grant
from harness.cluster import Member, free_port
from harness.flood import FLOODED_KEYS, hard_times
from harness.java import needs_maven
from harness.logins import client_of, own_settings
from harness.zookeeper_ensemble import Ensemble, needs_zookeeper
from zookeeper_programs import SECONDS, java_command, listening_addresses, running

pytestmark = needs_maven
STARTED = "[KafkaServer id=1] started"


@contextlib.contextmanager
def kafka(folder, hosts, more_settings=None):
    """Yields a broker and its client. A second broker in the same folder has the same data."""
    port = free_port()
    settings = {
        "broker.id": 1,
        "listeners": f"PLAINTEXT://127.0.0.1:{port}",
        "log.dirs": folder / "data",
        "log.cleaner.enable": "false",
        "auto.create.topics.enable": "false",
        "zookeeper.connect": f"{hosts}/kafka",
        "zookeeper.session.timeout.ms": 40000,
    } | (more_settings or {})
    file = folder / "server.properties"
    file.write_text("".join(f"{name}={value}\n" for name, value in settings.items()))
    java = java_command("kafka", folder)
    broker = Member("kafka", [*java, "kafka.Kafka", str(file)], port, folder / f"kafka-{port}.log")
    broker.start()
    try:
        wait_until(lambda: not broker.running or STARTED in broker.log(1 << 20), SECONDS, "Kafka", every=0.2)
        assert broker.running
        assert listening_addresses(broker.pid) == {"127.0.0.1"}
        quiet = "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"
        with running(*java, quiet, "messages.Messages", broker.endpoint) as ask:
            yield broker, ask
    finally:
        broker.kill()
        print(broker.log(20000))


def wait_for_more_messages(ask):
    wanted = int(ask("acknowledged")) + 50
    wait_until(lambda: int(ask("acknowledged")) >= wanted, SECONDS, f"{wanted} acknowledged messages", every=0.2)


def fill(ask, topic):
    """Returns all the messages that the broker has acknowledged to this client."""
    ask(f"produce {topic}")
    wait_for_more_messages(ask)
    return list(range(int(ask("stop"))))


def broker_epoch(servers, **options):
    with servers.session(0, **options) as client:
        client.do(zk.sync())
        return client.do(zk.exists("/kafka/brokers/ids/1")).czxid


def test_a_broker_keeps_its_messages_and_its_session_while_leaders_are_killed(cluster, tmp_path):
    with kafka(tmp_path, cluster.hosts) as (_, ask):
        epoch = broker_epoch(cluster)
        ask("create orders")
        ask("produce orders")
        # Each member is killed once, so the broker also loses its own connection.
        for number, member in enumerate(cluster.members):
            cluster.lead_from(number)
            wait_for_more_messages(ask)
            member.kill()
            ask(f"create without-{member.name}")
            wait_for_more_messages(ask)
            cluster.start()
        count = int(ask("stop"))
        assert json.loads(ask("consume orders")) == list(range(count))
        wait_until(lambda: ask("topics") == "orders without-m0 without-m1 without-m2", SECONDS, "all topics", every=0.2)
        assert broker_epoch(cluster) == epoch


def test_a_broker_keeps_its_session_beside_a_flood_and_under_a_limit(request, tmp_path):
    """Kafka can log in only by a certificate."""
    with (
        zk.TlsZooKeeperCluster(find_server(request.config.getoption("--server")), 1, zk.STEADY) as cluster,
        Caller(cluster.endpoints[0], credentials=cluster.credentials()) as root,
    ):
        add_user(root, "root")
        add_user(root, "kafka", FLOODED_KEYS)
        grant(root, "kafka", "zookeeper write", path="/kafka")
        change(root.Auth.AuthEnable)
        identity, keys = cluster.ca.issue("kafka"), tmp_path / "kafka.pem"
        keys.write_text(identity.key.read_text() + identity.cert.read_text())
        settings = {
            "zookeeper.ssl.client.enable": "true",
            "zookeeper.clientCnxnSocket": "org.apache.zookeeper.ClientCnxnSocketNetty",
            "zookeeper.ssl.keystore.location": keys,
            "zookeeper.ssl.keystore.type": "PEM",
            "zookeeper.ssl.truststore.location": cluster.trusted,
            "zookeeper.ssl.truststore.type": "PEM",
        }
        tls = [f"--cacert={cluster.trusted}", f"--cert={identity.cert}", f"--key={identity.key}"]
        with kafka(tmp_path, cluster.hosts, settings) as (_, ask):
            epoch, sent = broker_epoch(cluster, tls=cluster.context()), []
            for number, _ in enumerate(hard_times(root, cluster.endpoints, "kafka", 50, 20, *tls)):
                ask(f"create topic-{number}")
                earlier, sent = len(sent), fill(ask, f"topic-{number}")
                assert json.loads(ask(f"consume topic-{number}")) == sent[earlier:]
            assert broker_epoch(cluster, tls=cluster.context()) == epoch


@needs_zookeeper
def test_a_broker_restarts_on_an_imported_ensemble(cluster, tmp_path):
    with Ensemble() as ensemble:
        with kafka(tmp_path, ensemble.hosts) as (broker, ask):
            ask("create orders")
            ask("create empty")
            before = fill(ask, "orders")
            epoch = broker_epoch(ensemble)
            broker.terminate(SECONDS)
        with own_settings(tmp_path):
            print(client_of(find_build_directory() / "cairn", cluster)("zookeeper", "import", "--from", ensemble.hosts))

    with kafka(tmp_path, cluster.hosts) as (_, ask):
        assert broker_epoch(cluster) > epoch
        after = fill(ask, "orders")
        assert json.loads(ask("consume orders")) == before + after
        ask("create new")
        wait_until(lambda: ask("topics") == "empty new orders", SECONDS, "the old topics and the new one", every=0.2)

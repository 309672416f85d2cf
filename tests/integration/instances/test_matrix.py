"""Each meaning of instance_rows.py, registered through every way in and read through every way out."""

import dataclasses
import json

import pytest
import ways_in
import ways_out
from harness import Api, wait_until
from harness import zookeeper as zk
from harness.agent import Agent
from harness.gossip import Pool
from instance_rows import AGENT, AS_NATIVE, GOSSIP, LEFT_OUT, ONLY_SRV, PORT, ROWS, STATES, WAYS_IN, Row

SECONDS = 60
IN = {
    "grpc": ways_in.Grpc,
    "http": ways_in.Http,
    "consul": ways_in.Consul,
    "eureka": ways_in.EurekaApi,
    "curator": ways_in.Curator,
    "agent": ways_in.AgentFile,
}


@dataclasses.dataclass(frozen=True)
class Case:
    """One row through one way in. It has a service of its own."""

    row: Row
    way: str

    @property
    def written(self):
        return self.row.written[IN[self.way].column]

    @property
    def fields(self):
        return {} if isinstance(self.written, str) else self.written

    @property
    def namespace(self):
        return self.fields.get("namespace", "default")

    @property
    def service(self):
        return f"{self.way}-{ROWS.index(self.row)}"

    def place(self, number):
        """The subject has the number 1."""
        address = f"127.{ROWS.index(self.row) + 1}.{list(IN).index(self.way)}.{number}"
        port = PORT if number == 1 else ways_out.OTHER_PORT
        return ways_in.Place(self.service, f"{self.service}-{number}", address, port)


CASES = [Case(row, way) for row in ROWS for way in IN if IN[way].column in row.written]
each_case = pytest.mark.parametrize("case", CASES, ids=lambda case: f"{case.row.title} by {case.way}")


@pytest.fixture(scope="module")
def cluster(every_api):
    return every_api


def subject_of(cluster, case):
    """Returns the fields of its InstanceId, as soon as it is registered."""

    def find():
        found = cluster.root.Registry.Discover(namespace=case.namespace, service=case.service).instances
        return [one.id for one in found if one.ports[0].number == PORT]

    return {"namespace": case.namespace, "service": case.service, "id": wait_until(find, SECONDS, case.service)[0]}


def register(case, way):
    way.register(case.place(1), case.fields)
    if case.row.others == "alike":
        for number in (2, 3):
            way.register(case.place(number), case.fields)
    else:
        way.register(case.place(2), {name: case.fields[name] for name in case.fields.keys() & {"namespace"}})


def go_on(cluster, case, way):
    """Does what follows the registration."""
    if isinstance(case.written, str):
        way.send(case.place(1), case.written)
    elif case.row.operator:
        call, fields = case.row.operator
        getattr(cluster.root.Registry, call)(instance=subject_of(cluster, case), **fields)
    if case.row.others == "critical":
        other = subject_of(cluster, case)
        other["id"] = other["id"].removesuffix("1") + "2"
        wait_until(lambda: cluster.root.Registry.Drain(instance=other), SECONDS, "the other instance")


@pytest.fixture(scope="module")
def pool(cli):
    with Pool(cli) as agents:
        yield agents


@pytest.fixture(scope="module")
def writers(cluster, pool):
    """Registers all cases at once, so that their TTLs and checks run side by side."""
    with cluster.session() as session:
        ways = {name: IN[name](cluster) for name in ("grpc", "http", "consul", "eureka")}
        ways |= {"curator": ways_in.Curator(session), "agent": ways_in.AgentFile()}
        for case in CASES:
            register(case, ways[case.way])
        pool.add(f"services: {json.dumps(ways['agent'].services)}\n", endpoints=cluster.endpoints)
        for case in CASES:
            go_on(cluster, case, ways[case.way])
    return ways


@pytest.fixture(scope="module")
def readers(cluster, cli, pool, writers):
    renderer = Agent(cli, cluster.endpoints)
    try:
        template, target = renderer.path / "template", renderer.path / "target"
        template.write_text("".join(ways_out.RenderedFile.template_of(case.service) for case in CASES))
        watch = [{"namespace": case.namespace, "service": case.service} for case in CASES]
        files = [{"template": str(template), "target": str(target), "debounce": "20ms"}]
        renderer.write(f"watch: {json.dumps(watch)}\nfiles: {json.dumps(files)}\n")
        renderer.start()
        gossip = pool.add()
        pool.wait_until_known()
        wait_until(target.exists, SECONDS, f"the rendered file\n{renderer.log()}")
        of_members = (ways_out.Grpc, ways_out.Http, ways_out.Consul, ways_out.EurekaApi, ways_out.Dns, ways_out.Xds)
        yield [*(way(cluster) for way in of_members), ways_out.Gossip(gossip), ways_out.RenderedFile(target)]
    finally:
        renderer.close()


def check(case, reader, native):
    row = case.row
    seen = reader.read(case.namespace, case.service)
    shown = row.shown.get(reader.column)
    if row in STATES:
        assert (seen["state"], seen["gets_calls"]) == (shown, row.gets_calls and shown not in (LEFT_OUT, ONLY_SRV))
        return True
    assert seen["gets_calls"], seen
    if shown is not None:
        wanted = native.read(case.namespace, case.service)[row.key] if row.value is AS_NATIVE else row.value
        assert seen[row.key] == wanted, seen
    elif isinstance(row.value, str):
        assert row.value not in str(seen["answer"]), "the table calls it lost"
    return True


def test_each_field_of_an_instance_has_a_row():
    fields = set(Api("proto/cairn/v1/registry.proto").Instance.DESCRIPTOR.fields_by_name)
    assert {field for row in ROWS for field in row.fields.split()} == fields
    assert {way.column for way in IN.values()} == set(WAYS_IN)


@each_case
def test_every_way_out_shows_the_meaning(readers, case):
    for reader in readers:
        if reader.column != GOSSIP or IN[case.way].column == AGENT:
            wait_until(lambda reader=reader: check(case, reader, readers[0]), SECONDS, type(reader).__name__)


def test_the_plain_rows_show_what_was_registered(readers):
    """The other ways out are compared with the native API in these rows."""
    for case in CASES:
        if case.row.value is AS_NATIVE:
            seen, place = readers[0].read(case.namespace, case.service), case.place(1)
            assert (seen["id"], seen["target"]) == (place.id, (place.address, PORT))
            assert 0 < seen["revisions"][0] <= seen["revisions"][1]


def test_a_registration_reads_back_through_its_own_api(cluster, writers):
    with cluster.session() as session:
        ways = writers | {"curator": ways_in.Curator(session)}
        for case in CASES:
            is_changed = case.row.operator or isinstance(case.written, str) or case.row.fields == "remove_after_s"
            if not is_changed and case.way != "agent":
                ways[case.way].check_read_back(case.place(1), case.fields)


def test_curator_and_gossip_show_only_their_own_instances(cluster, readers):
    with cluster.session() as session:
        assert set(session.do(zk.children("/services"))) == {case.service for case in CASES if case.way == "curator"}
    (gossip,) = [reader.agent for reader in readers if reader.column == GOSSIP]
    assert gossip.ids("grpc-0") == []

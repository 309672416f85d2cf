"""A first run publishes several namespaces at a time, and keeps the order where it matters."""


def declare(folder, entries):
    folder.write("values.yaml", "a: 1")
    configs = {f"{folder.tenant}/{name}": {"values": "values.yaml", **entry} for name, entry in entries.items()}
    folder.declare(configs=configs)
    return list(configs)


def revision_of(cluster, name):
    return cluster.caller().Config.GetRelease(namespace=name).release.revision


def test_parents_and_the_sources_of_spring_keep_their_order(folder, cluster):
    entries = {"prod/application": {}}
    for number in range(12):
        entries[f"base/s{number}"] = {}
        entries[f"default/s{number}"] = {"parents": [f"{folder.tenant}/base/s{number}"]}
        entries[f"prod/s{number}"] = {}
    shared, *names = declare(folder, entries | {"test/application": {}})
    assert folder.steps() == [("publish", name, "done") for name in [shared, *names]]
    *revisions, last = [revision_of(cluster, name) for name in names]
    assert revision_of(cluster, shared) < min(revisions) and max(revisions) < last
    for first in range(0, len(revisions), 3):
        assert revisions[first] < revisions[first + 1] < revisions[first + 2]
    folder.apply("--check")


def test_after_a_failure_each_step_tells_what_has_happened(folder):
    names = declare(folder, {f"prod/s{number}": {} for number in range(60)})
    folder.cairn("quota", "set", "config", folder.tenant, "4KiB")
    outcomes = {name: outcome for _, name, outcome in folder.steps(code=1)}
    assert set(outcomes.values()) == {"done", "failed", "planned"}
    listed = folder.cairn.json("config", "list", folder.tenant)["configs"]
    assert {each["namespace"] for each in listed} == {name for name in names if outcomes[name] == "done"}
    folder.cairn("quota", "set", "config", folder.tenant, "1MiB")
    assert folder.apply().count("published release 1 of") == len(names) - len(listed)


def test_two_pipelines_with_one_folder_finish_it(folder, cluster):
    declare(folder, {f"prod/s{number}": {} for number in range(60)})
    runs = [folder.start(cluster.endpoints[0]) for _ in range(2)]
    said = [run.communicate()[0] for run in runs]
    assert [run.returncode for run in runs] == [0, 0], said
    folder.apply("--check")

"""A folder's `rollout` becomes the namespace's guard."""

from harness.folders import Folder
from harness.protections import Tenant, cluster_with_people

ROLLOUT = {"steps": ["5%"], "bake": "20m"}
TEXT = "step 5%; bake 20m"


def guard(folder, code=0):
    return folder.config("guard", code=code).strip()


def test_the_folder_stores_changes_and_removes_its_guard(folder):
    folder.declare_shop("pool: 5", rollout=ROLLOUT)
    assert f"guard    none → {TEXT}" in folder.apply("--dry-run")
    assert folder.steps() == [("publish", folder.shop, "done")]
    assert (guard(folder), folder.steps("--check")) == (TEXT, [])

    folder.config("set", "pool", "6", "--draft", "next")
    assert "step 1 of 2" in folder.config("rollout start", "next")
    folder.config("rollout abort")
    assert "declares this guard" in folder.config("guard", "--bake", "1s")
    assert folder.steps("--check", code=3) == [("guard", folder.shop, "planned")]
    assert folder.steps() == [("guard", folder.shop, "done")]
    assert (guard(folder), len(folder.releases())) == (TEXT, 2)

    folder.declare_shop("pool: 7")
    assert folder.steps() == [("publish", folder.shop, "done")]
    assert guard(folder, code=3) == "none"


def test_a_guard_changes_while_its_release_rolls_out(folder):
    folder.declare_shop("pool: 5", rollout=ROLLOUT)
    folder.apply()
    folder.declare_shop("pool: 6", rollout=ROLLOUT)
    folder.apply()
    folder.declare_shop("pool: 6", rollout={"bake": "1h"})
    assert folder.steps() == [("guard", folder.shop, "done"), ("follow", folder.shop, "rolling-out")]
    assert guard(folder) == "bake 1h"


def test_a_revert_follows_its_own_guard_and_not_the_one_that_it_replaces(folder):
    folder.declare_shop("pool: 5", rollout={"bake": "1h"})
    folder.apply()
    folder.declare_shop("pool: 6", rollout={"bake": "1m", "deadline": "5m", "max-lost": 3})
    folder.apply("--no-rollout")
    folder.declare_shop("pool: 5", rollout={"bake": "1h"})
    assert folder.steps() == [("publish", folder.shop, "rolling-out")]
    rollout = folder.cairn.json("config", "rollout", "status", folder.shop)["rollout"]
    assert "deadline_s" not in rollout and "max_lost" not in rollout["guard"]


def test_a_folder_takes_over_an_equal_guard_and_can_then_remove_it(folder, tmp_path):
    folder.config("set", "pool", "5")
    folder.config("guard", "--require-restart", "--max-lost", "33.3333333%")
    folder.cairn("export", tmp_path / "team", "--scope", folder.tenant)
    folder.cairn("apply", tmp_path / "team", "--check")
    folder.cairn("apply", tmp_path / "team")
    assert folder.cairn.json("config", "guard", folder.shop)["guard"]["folder"] == "team"


def test_a_guard_by_hand_stays_and_rolls_the_folders_changes_out(folder):
    folder.declare_shop("pool: 5")
    folder.apply()
    folder.config("guard", "--step", "5%", "--bake", "20m")
    assert folder.steps("--check") == []
    folder.declare_shop("pool: 6")
    assert "has a guard that the folder does not declare" in folder.apply()
    rollout = folder.cairn.json("config", "rollout", "status", folder.shop)["rollout"]
    assert (rollout["state"], rollout["steps"], guard(folder)) == ("running", ["5%", "100%"], TEXT)


def test_an_export_declares_the_same_guard(folder, tmp_path):
    metrics = {"errors": {"query": 'rate(x{job="a: b"}[1m])', "max": 0.0512345678, "for": "90s"}}
    limits = {"max-lost": "12.5%", "max-rejected": 0, "max-rejected-percent": 1.5, "max-unhealthy": 2}
    times = {"bake": "90m", "deadline": "1d", "min-applied-percent": 90, "within": "2m", "require-restart": True}
    names = {"steps": ["label:a=b,10%|zone:x", "50%"], "service": "007", "service-namespace": "prod"}
    folder.declare_shop("pool: 5", rollout={"metrics": metrics, **limits, **times, **names})
    folder.apply()
    folder.cairn("export", tmp_path / "team", "--scope", folder.tenant)
    assert "rollout:" in (tmp_path / "team" / "cairn.yaml").read_text()
    folder.cairn("apply", tmp_path / "team", "--check")


def test_a_protection_keeps_the_guard_from_one_person_without_stopping_a_revert(server, cli, tmp_path):
    (tmp_path / "settings").mkdir()
    with cluster_with_people(server, tmp_path / "settings") as cluster:
        tenant = Tenant(cli, cluster)
        ann, deploy = (Folder(tenant.cairn[user], tmp_path / "folder", tenant.name) for user in ("ann", "deploy"))
        for pool in (5, 6):
            deploy.declare_shop(f"pool: {pool}", rollout=ROLLOUT)
            deploy.apply("--no-rollout")
        tenant.protect()
        ann.declare_shop("pool: 5", rollout={"bake": "5m"})
        assert "the guard stays as it is" in ann.apply("--no-rollout")
        assert ann.steps() == [("guard", ann.shop, "skipped")]
        assert (guard(ann), tenant.values()) == (TEXT, {"pool": "5"})
        deploy.apply()
        assert guard(deploy) == "bake 5m"
        deploy.declare_shop("pool: 6", rollout={"bake": "5m", "service": "shop"})
        tenant.api["root"].Unprotect(scope=tenant.shop)
        assert "the guard stays as it is" in deploy.apply("--no-rollout")
        assert (guard(deploy), tenant.values()) == ("bake 5m", {"pool": "6"})

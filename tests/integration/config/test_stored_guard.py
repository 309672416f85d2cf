"""A namespace stores one guard, and all rollouts follow it."""

import shlex

import pytest
from harness.auth import grant
from harness.protections import Tenant, cluster_with_people, edit_of

GUARD = ("--step", "5%", "--bake", "20m", "--max-lost", "1", "--require-restart")
TEXT = "step 5%; bake 20m; max-lost 1; require-restart"


@pytest.fixture(scope="module")
def cluster(server, tmp_path_factory):
    with cluster_with_people(server, tmp_path_factory.mktemp("settings")) as running:
        yield running


class Shop(Tenant):
    def config(self, user, command, *words, **options):
        return self.cairn[user]("config", *command.split(), self.shop, *words, **options)

    def guard(self):
        return self.config("root", "guard").strip()

    def start(self, *options, user="bob", code=0):
        revision = self.draft("ann", pool=len(self.releases()) + 10)["draft_revision"]
        return self.config(user, "rollout start", "next", "--draft-revision", revision, *options, code=code)

    def plan(self):
        """Returns the plan of the running rollout, and ends it."""
        return self.api["root"].AbortRollout(namespace=self.shop).rollout.plan


@pytest.fixture
def shop(cli, cluster):
    tenant = Shop(cli, cluster)
    tenant.publish(pool=5)
    return tenant


def percents(plan):
    return [step.selectors[0].percent for step in plan.steps]


def test_a_start_without_options_gets_the_guard_or_the_defaults(shop):
    shop.config("ann", "guard", code=3)
    shop.start()
    plan = shop.plan()
    assert (percents(plan), plan.bake_s) == ([10, 50, 100], 600)

    assert shop.config("ann", "guard", *GUARD) == f"guard: {TEXT}\n"
    assert len(shop.releases()) == 2, "a guard makes no release"
    assert f"guard      {TEXT}" in shop.config("ann", "describe")
    shop.start()
    plan = shop.plan()
    assert (percents(plan), plan.bake_s, plan.requires_restart) == ([5, 100], 1200, True)
    assert plan.guard.max_lost == 1 and not plan.guard.lost_limit_is_implied
    shop.config("bob", "rollout start", "--to", 2)
    assert shop.plan().bake_s == 1200


def test_options_replace_their_part_and_steps_alone_stay_by_hand(shop):
    shop.config("ann", "guard", *GUARD)
    shop.start("--bake", "1m", "--max-lost", "50%")
    plan = shop.plan()
    assert (percents(plan), plan.bake_s, plan.guard.max_lost_percent) == ([5, 100], 60, 50)
    assert not plan.guard.HasField("max_lost")
    shop.start("--step", "label:env=test")
    plan = shop.plan()
    assert (len(plan.steps), plan.bake_s, plan.guard.max_lost) == (1, 0, 1)
    assert shop.guard() == TEXT


def test_the_guard_outlasts_releases_and_ends_with_its_namespace(shop):
    shop.start()
    shop.config("ann", "guard", *GUARD)
    assert shop.plan().bake_s == 600, "the running rollout keeps its plan"
    shop.publish(pool=7)
    shop.config("ann", "rollback", 1)
    assert "dry run: none" in shop.config("ann", "guard", "--none", "--dry-run")
    assert shop.guard() == TEXT
    shop.api["root"].DeleteConfig(namespace=shop.shop, despite_clients=True)
    shop.config("ann", "guard", *GUARD, code=3)
    shop.publish(pool=1)
    shop.config("ann", "guard", code=3)


def test_a_guard_that_no_rollout_could_follow_is_refused(shop):
    assert "needs the name of their service" in shop.config("ann", "guard", "--max-unhealthy", "1", code=1)
    assert "need a bake" in shop.config("ann", "guard", "--step", "5%", "--require-restart", "--draft", "x", code=1)
    shop.config("ann", "guard", "--none", "--bake", "1m", code=2)
    shop.config("ann", "guard", code=3)


def test_only_the_author_of_a_guard_needs_the_right_on_its_service(shop, cluster):
    assert "permission denied" in shop.config("drafter", "guard", *GUARD, code=1)
    assert "permission denied" in shop.config("ann", "guard", "--service", shop.name, code=1)
    shop.config("drafter", "guard", "--service", shop.name, "--draft", "other")
    assert "permission denied" in shop.config("ann", "publish", "other", code=1)
    grant(cluster.root, "ann", "service read", "default", shop.name)
    shop.config("ann", "publish", "other")
    assert "the guard would see nothing" in shop.start(code=1)


@pytest.mark.parametrize(
    "weaker",
    [
        ("--none",),
        ("--step", "5%", "--bake", "19m", "--max-lost", "1", "--require-restart"),
        ("--step", "100%", "--bake", "20m", "--max-lost", "1", "--require-restart"),
        ("--step", "5%", "--bake", "20m", "--max-lost", "2", "--require-restart"),
        ("--step", "5%", "--bake", "20m", "--max-lost", "1"),
    ],
)
def test_under_a_review_weakening_needs_a_second_person(shop, weaker):
    shop.config("ann", "guard", *GUARD)
    shop.protect()
    assert "may weaken its guard, so a second person" in shop.config("ann", "guard", *weaker, code=1)
    shop.config("ann", "guard", *weaker, "--draft", "next")
    shop.config("deploy", "rollout start", "--to", 1, "--dry-run")
    shown = shop.config("bob", "draft show", "next")
    assert "another guard" in shown and f"\nguard: {TEXT}\nnew guard: " in shown
    revision = shop.draft("ann")["draft_revision"]
    assert "you have edited" in shop.config("ann", "publish", "next", "--draft-revision", revision, code=1)
    assert shop.guard() == TEXT
    shop.config("bob", "publish", "next", "--draft-revision", revision)
    assert shop.config("root", "guard", code=3 if weaker == ("--none",) else 0).strip() != TEXT


def test_one_person_may_tighten_the_guard_and_an_undo_weakens_nothing(shop, tmp_path):
    shop.publish(pool=6)
    shop.protect()
    shop.config("ann", "guard", "--bake", "1s", code=1)
    shop.config("ann", "guard", "--bake", "10m")
    metrics = tmp_path / "metrics.yaml"
    metrics.write_text("errors: {query: up, max: 1}")
    assert "--prometheus-url" in shop.config("ann", "guard", "--metrics", metrics, code=1)
    shop.config("ann", "guard", "--bake", "1h", "--require-restart", "--step", "10%", "--step", "50%")
    described = shop.api["ann"].DescribeConfig(namespace=shop.shop).guard
    with pytest.raises(Exception, match="may weaken its guard"):
        shop.api["ann"].Publish(namespace=shop.shop, edit={"guard": {"plan": described.plan, "folder": "team"}})
    with pytest.raises(Exception, match="may weaken its guard"):
        shop.api["ann"].Publish(namespace=shop.shop, edit=edit_of(pool=5) | {"guard": {}})
    assert "as an undo" in shop.config("ann", "rollback", 1)
    assert shop.guard() == "step 10%; step 50%; bake 1h; require-restart"


def test_a_reviewer_must_follow_the_guard_and_a_pipeline_need_not(shop):
    shop.config("ann", "guard", *GUARD)
    shop.protect(min_bake_s=0)
    for options in (("--bake", "1m"), ("--step", "100%"), ("--max-rejected", "9"), ("--repair",)):
        assert "follows the namespace's guard" in shop.start(*options, code=1)
    revision = shop.draft("ann")["draft_revision"]
    assert "follows the namespace's guard" in shop.config(
        "bob", "publish", "next", "--draft-revision", revision, code=1
    )
    command = shop.config("bob", "draft show", "next").partition("next: cairn ")[2]
    shop.cairn["bob"](*shlex.split(command))
    assert shop.plan().bake_s == 1200
    shop.start("--bake", "1h")
    assert shop.plan().bake_s == 3600
    shop.config("deploy", "set", "pool", "99")


def test_a_demanded_bake_bounds_the_guard_and_reaches_a_start_without_options(shop):
    shop.config("ann", "guard", "--bake", "2m")
    shop.protect(review=False, min_bake_s=900)
    shop.start()
    assert shop.plan().bake_s == 900
    assert "needs a bake of at least 15m" in shop.config("ann", "guard", "--bake", "1m", code=1)
    shop.config("chief", "guard", "--bake", "1m", "--emergency", "a drill")
    assert f"changed the guard of {shop.shop}" in shop.cairn["root"]("doctor", code=None)


def test_a_clock_weakens_a_guard_whose_steps_wait_for_a_person(shop):
    shop.config("ann", "guard", "--step", "label:canary=yes")
    shop.protect(min_bake_s=0)
    shop.config("ann", "guard", "--step", "label:canary=yes", "--bake", "1s", code=1)
    assert "follows the namespace's guard" in shop.start("--bake", "1s", code=1)
    shop.protect(min_bake_s=60)
    shop.start()
    assert shop.plan().bake_s == 60


def test_a_draft_does_not_replace_a_guard_that_changed_after_its_last_edit(shop):
    shop.config("ann", "guard", "--bake", "20m", "--draft", "next")
    shop.config("chief", "guard", "--bake", "2h")
    assert "the guard has changed since" in shop.config("bob", "rollout start", "next", code=1)
    assert f'store the guard of "{shop.shop}"' in shop.cairn["root"]("auth", "audit")
    shop.config("ann", "guard", "--bake", "1h", "--draft", "next")
    assert "another guard" in shop.config("bob", "publish", "next", "--dry-run")
    shop.config("bob", "publish", "next")
    assert shop.guard() == "bake 1h"


def test_a_longer_bake_drops_the_stored_deadline(shop):
    shop.config("ann", "guard", "--bake", "1m", "--deadline", "3m")
    shop.start()
    assert shop.plan().deadline_s == 180
    shop.start("--bake", "10m")
    assert not shop.plan().HasField("deadline_s")


def test_a_rebase_keeps_the_guard_of_a_draft(shop):
    shop.config("ann", "guard", *GUARD, "--draft", "next")
    shop.publish(pool=6)
    shop.config("ann", "draft rebase", "next")
    shop.config("bob", "rollout start", "next")
    assert (shop.plan().bake_s, shop.guard()) == (1200, TEXT)

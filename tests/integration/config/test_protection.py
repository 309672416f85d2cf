"""Protected namespaces, with real members and logins. docs/reference/configuration.md has the rules."""

import shlex

import pytest
from harness import wait_until
from harness.auth import OK, AuthCluster, add_user, apis, change, grant, metric_total, outcome, secured
from harness.issuer import Issuer
from harness.logins import SECONDS, client_of
from harness.protections import ORDINARY, Tenant, cluster_with_people, edit_of

BAKE = {"bake_s": 300}
RULES = {"none": None, "review": (True, 0), "bake": (False, 300), "both": (True, 300)}
# The namespace that is changed, while only TENANT/prod/shop is protected.
PATHS = ["prod/shop", "lib/parent", "lib/grandparent", "prod/application", "default/shop", "default/application"]
ALWAYS, REVIEW, BAKING, ANY = set(), {"review", "both"}, {"bake", "both"}, {"review", "bake", "both"}


@pytest.fixture(scope="module")
def cluster(server, tmp_path_factory):
    with cluster_with_people(server, tmp_path_factory.mktemp("settings")) as running:
        yield running


@pytest.fixture
def tenant(cli, cluster):
    return Tenant(cli, cluster)


def prepare(tenant, rule, path):
    """Gives the changed namespace the releases 1 to 3, and returns its name."""
    name = f"{tenant.name}/{path}"
    tenant.publish(name, pool=1)
    chain = {"lib/parent": [name], "lib/grandparent": [name, f"{tenant.name}/lib/parent"]}.get(path, [])
    for parent, child in zip(chain, [*chain[1:], tenant.shop], strict=False):
        tenant.api["root"].Publish(namespace=child, edit={"parents": {"parents": [{"namespace": parent}]}})
    for pool in (2, 3):
        tenant.publish(name, pool=pool)
    if RULES[rule]:
        tenant.protect(*RULES[rule])
    return name


def check_refusal(tenant, name, text, values_before):
    assert f"{name} is protected by {tenant.shop}" in text and "next: " in text, text
    assert tenant.values(name) == values_before


def rolling(tenant, name):
    tenant.api["deploy"].Publish(namespace=name, edit=edit_of(pool=9), rollout=BAKE)
    return {"namespace": name}


def edit(**fields):
    return lambda _, name: {"namespace": name, "edit": edit_of(pool=9), **fields}


def drafted_by(editor, **fields):
    return lambda tenant, name: tenant.draft(editor, name, pool=9) | fields


def plain(**fields):
    return lambda _, name: {"namespace": name, **fields}


def only_draft(tenant, name):
    return {key: value for key, value in tenant.draft("ann", name, pool=9).items() if key != "draft_revision"}


# The call, its user, what makes its fields, and the rules that refuse it.
CALLS = {
    "an edit": ("Publish", "ann", edit(), ANY),
    "an edit by root": ("Publish", "root", edit(), ANY),
    "a dry run": ("Publish", "ann", edit(dry_run=True), ANY),
    "a forced edit": ("Publish", "chief", edit(force=True), ANY),
    "a new schema": ("Publish", "ann", plain(edit={"schema": "{}"}), ANY),
    "a wipe": ("Publish", "ann", plain(edit={"clear": True}), ANY),
    "an edit with a bake": ("Publish", "ann", edit(rollout=BAKE), REVIEW),
    "an equal edit": ("Publish", "ann", plain(edit=edit_of(pool=3)), ALWAYS),
    "an edit that undoes": ("Publish", "ann", plain(edit=edit_of(pool=2)), ALWAYS),
    "an emergency": ("Publish", "chief", edit(emergency="it burns"), ALWAYS),
    "a pipeline's edit": ("Publish", "deploy", edit(), BAKING),
    "a pipeline's rollout": ("Publish", "deploy", edit(rollout=BAKE), ALWAYS),
    "a short bake": ("Publish", "deploy", edit(rollout={"bake_s": 299}), BAKING),
    "steps by hand": ("Publish", "deploy", edit(rollout={"steps": [{"selectors": [{"percent": 1}]}]}), BAKING),
    "a repair": ("Publish", "deploy", edit(rollout=BAKE | {"repair": True}), BAKING),
    "a drafter's dry run": ("Publish", "drafter", edit(dry_run=True, rollout=BAKE), ALWAYS),
    "an own draft": ("Publish", "ann", drafted_by("ann", rollout=BAKE), REVIEW),
    "root's own draft": ("Publish", "root", drafted_by("root", rollout=BAKE), REVIEW),
    "a draft without its revision": ("Publish", "bob", drafted_by("ann", rollout=BAKE, draft_revision=0), REVIEW),
    "a reviewed draft": ("Publish", "bob", drafted_by("ann"), BAKING),
    "a reviewed rollout": ("Publish", "bob", drafted_by("ann", rollout=BAKE), ALWAYS),
    "an undo": ("Rollback", "ann", plain(to=2), ALWAYS),
    "a rollback far back": ("Rollback", "ann", plain(to=1), ANY),
    "the same, keeping secrets": ("Rollback", "ann", plain(to=1, keep_secrets=True), ANY),
    "the same in steps": ("Rollback", "ann", plain(to=1, rollout=BAKE), REVIEW),
    "the same in an emergency": ("Rollback", "chief", plain(to=1, emergency="it burns"), ALWAYS),
    "a draft's edit": ("EditDraft", "ann", edit(), ALWAYS),
    "a rebase": ("RebaseDraft", "bob", only_draft, ALWAYS),
    "a discard": ("DiscardDraft", "bob", only_draft, ALWAYS),
    "a promotion": ("PromoteRollout", "ann", rolling, BAKING),
    "a completion": ("PromoteRollout", "ann", lambda *at: rolling(*at) | {"complete": True, "force": True}, BAKING),
    "an urgent promotion": ("PromoteRollout", "chief", lambda *at: rolling(*at) | {"emergency": "it burns"}, ALWAYS),
    "a pause": ("PauseRollout", "ann", rolling, ALWAYS),
    "an abort": ("AbortRollout", "ann", rolling, ALWAYS),
    "fewer releases": ("SetRetention", "chief", plain(retention={"releases": 1}), ANY),
    "younger releases": ("SetRetention", "chief", plain(retention={"max_age_s": 1}), ANY),
    "more releases": ("SetRetention", "chief", plain(retention={"releases": 500}), ALWAYS),
    "a deletion": ("DeleteConfig", "chief", plain(), ANY),
    "an urgent deletion": ("DeleteConfig", "chief", plain(emergency="it has leaked"), ALWAYS),
}
# These change no namespace. Other tests of this file cover the first two.
OTHER_CALLS = """
    Protect Unprotect ListProtections ListWaitingDrafts GetConfig WatchConfig GetDraft PlanImport ExportConfig CheckItem
    ListConfigs DescribeConfig History GetRelease ListConfigItems DiffReleases GetRollout ReportConfig ListConfigClients
    RecordFolder GetFolder RejectDraft
"""


def test_each_call_has_a_row_or_changes_nothing():
    service = next(api.services["Config"] for api in apis() if "Config" in api.services)
    assert {method.name for method in service.methods} == {row[0] for row in CALLS.values()} | {*OTHER_CALLS.split()}


@pytest.mark.parametrize("row", CALLS)
def test_a_call_against_each_rule_and_on_each_path(cli, cluster, row):
    method, user, make_fields, refused_by = CALLS[row]
    cases = [(rule, PATHS[0]) for rule in RULES] + [("both", path) for path in PATHS[1:]]
    for rule, path in cases:
        if row == "an urgent deletion" and path.startswith("lib/"):
            continue  # Nobody can delete a parent.
        tenant = Tenant(cli, cluster)
        name = prepare(tenant, rule, path)
        fields = make_fields(tenant, name)
        before = tenant.values(name)
        code, text = outcome(getattr(tenant.api[user], method), **fields)
        assert code == ("FAILED_PRECONDITION" if rule in refused_by else "OK"), (rule, path, text)
        if rule in refused_by:
            check_refusal(tenant, name, text, before)
        if RULES[rule]:
            tenant.api["root"].Unprotect(scope=tenant.shop)  # A cluster can have only 256.


# The words after `cairn config`, and the rules that refuse them. The user chief has edited the draft `next`.
COMMANDS = {
    "set NAME pool 9": ANY,
    "set NAME password --secret --file FILE": ANY,
    "remove NAME pool": ANY,
    "parents NAME OTHER": ANY,
    "schema set NAME FILE": ANY,
    "import NAME FILE": ANY,
    "copy OTHER NAME pool": ANY,
    "publish NAME next": ANY,
    "rollback NAME 1": ANY,
    "rollout start NAME next --bake 5m": REVIEW,
    "rollout start NAME --to 1 --bake 5m": REVIEW,
    "retention NAME --releases 2 --yes": ANY,
    "delete NAME --yes": ANY,
    "reencrypt NAME": ALWAYS,
    "draft discard NAME next --yes": ALWAYS,
    "rollback NAME 1 --draft back": ALWAYS,
}


@pytest.mark.parametrize("line", COMMANDS)
def test_a_command_against_each_rule_and_with_an_emergency(cli, cluster, tmp_path, line):
    (tmp_path / "file.json").write_text('{"type": "object"}')
    cases = [(rule, []) for rule in ("review", "bake")] + [("both", ["--emergency", "it burns"])] * bool(COMMANDS[line])
    for rule, options in cases:
        tenant = Tenant(cli, cluster)
        other = f"{tenant.name}/test/shop"
        tenant.publish(other, pool=7)
        name = prepare(tenant, rule, PATHS[0])
        tenant.draft("chief", pool=9)
        places = {"NAME": name, "OTHER": other, "FILE": tmp_path / "file.json"}
        words = [places.get(word, word) for word in line.split()] + options
        is_refused = not options and rule in COMMANDS[line]
        printed = tenant.cairn["chief"]("config", *words, code=int(is_refused))
        if is_refused:
            check_refusal(tenant, name, printed, {"pool": "3"})


def bad_release(tenant, **values):
    tenant.api["bob"].Publish(**tenant.draft("ann", **values), rollout={"bake_s": 1})
    complete = lambda: outcome(tenant.api["bob"].PromoteRollout, namespace=tenant.shop, complete=True)  # noqa: E731
    wait_until(lambda: complete() == OK, SECONDS, "the bake")


def rotate(tenant, value):
    secret = {"set": [{"key": "password", "value": value, "secret": True}]}
    tenant.api["chief"].Publish(namespace=tenant.shop, edit=secret, emergency="a rotation")


def after_a_bad_release(tenant):
    bad_release(tenant, pool=0)


def during_a_bad_rollout(tenant):
    tenant.api["bob"].Publish(**tenant.draft("ann", pool=0), rollout=BAKE)


def after_an_equal_release(tenant):
    bad_release(tenant, pool=0)
    tenant.api["ann"].Publish(**tenant.draft("ann", pool=0))


def after_an_aborted_correction(tenant):
    bad_release(tenant, pool=0)
    tenant.api["bob"].Publish(**tenant.draft("ann", pool=1), rollout=BAKE)
    tenant.api["bob"].AbortRollout(namespace=tenant.shop)


def during_a_slow_correction(tenant):
    bad_release(tenant, pool=0)
    tenant.api["bob"].Publish(**tenant.draft("ann", pool=1), rollout=BAKE)


def during_a_slow_undo(tenant):
    bad_release(tenant, pool=0)
    tenant.api["deploy"].Rollback(namespace=tenant.shop, to=2, rollout=BAKE)


def after_two_rotations(tenant):
    bad_release(tenant, pool=0)
    rotate(tenant, "second")
    rotate(tenant, "third")


def after_a_bad_rotation(tenant):
    rotate(tenant, "wrong")


def after_a_reviewed_way_back(tenant):
    tenant.protect(min_bake_s=0)
    tenant.api["bob"].Publish(**tenant.draft("ann", pool=4))


def after_two_bad_releases(tenant):
    bad_release(tenant, pool=0)
    bad_release(tenant, pool=-1)


# What has happened since release 2, who is awake, and all commands that this person needs.
EMERGENCIES = [
    (after_a_bad_release, "ann", ["rollback NAME 2"]),
    (after_a_bad_release, "ann", ["set NAME pool 5"]),
    (after_a_bad_release, "ann", ["rollout start NAME --to 2 --bake 1s --repair --watch"]),
    (during_a_bad_rollout, "ann", ["rollout abort NAME"]),
    (during_a_bad_rollout, "ann", ["rollback NAME 2 --abort-rollout"]),
    (after_an_equal_release, "ann", ["rollback NAME 2"]),
    (after_an_aborted_correction, "ann", ["rollback NAME 2"]),
    (during_a_slow_correction, "ann", ["rollback NAME 2 --abort-rollout"]),
    (during_a_slow_undo, "ann", ["rollout promote NAME --complete"]),
    (after_two_rotations, "ann", ["rollback NAME 2 --keep-secrets"]),
    (after_a_bad_rotation, "ann", ["rollback NAME 2 --restore-secrets"]),
    (after_a_reviewed_way_back, "ann", ["rollback NAME 2"]),
    (after_two_bad_releases, "chief", ["rollback NAME 2 --emergency down"]),
    (after_two_bad_releases, "root", ["set NAME pool 5 --emergency down"]),
]


def with_two_releases(tenant):
    first = edit_of(pool=4)
    first["set"].append({"key": "password", "value": "first", "secret": True})
    tenant.api["root"].Publish(namespace=tenant.shop, edit=first)
    tenant.publish(pool=5)
    tenant.protect(min_bake_s=1)


@pytest.mark.parametrize(("night", "user", "commands"), EMERGENCIES)
def test_one_person_ends_an_emergency_with_one_command(tenant, night, user, commands):
    with_two_releases(tenant)
    night(tenant)
    tenant.protect(min_bake_s=300)
    assert len(commands) == 1
    tenant.cairn[user]("config", *commands[0].replace("NAME", tenant.shop).split())
    assert tenant.values() == {"pool": "5", "password": "third" if night is after_two_rotations else "first"}
    assert not tenant.api[user].DescribeConfig(namespace=tenant.shop).HasField("rollout")


@pytest.mark.parametrize("options", [[], ["--keep-secrets"]])
def test_only_one_undo_is_free(tenant, options):
    with_two_releases(tenant)
    bad_release(tenant, pool=0)
    if options:
        rotate(tenant, "second")
    assert "as an undo" in tenant.cairn["ann"]("config", "rollback", tenant.shop, 2, *options)
    tenant.api["ann"].Publish(**tenant.draft("ann", pool=5))  # An equal release hides no undo.
    for to in (3, 1):
        refusal = tenant.cairn["ann"]("config", "rollback", tenant.shop, to, *options, code=1)
        assert "The last change was an undo" in refusal


@pytest.mark.parametrize("parent_changes", [False, True])
def test_an_undo_follows_a_parent_again_only_if_it_has_not_changed(tenant, parent_changes):
    base = f"{tenant.name}/lib/base"
    tenant.publish(base, pool=5)
    for pin in (0, 1):
        parents = {"parents": [{"namespace": base, "release": pin}]}
        tenant.api["root"].Publish(namespace=tenant.shop, edit={"parents": parents})
    tenant.protect()
    if parent_changes:
        tenant.api["ann"].Publish(namespace=base, edit=edit_of(pool=999))
    printed = tenant.cairn["ann"]("config", "rollback", tenant.shop, 1, code=int(parent_changes))
    assert (f"the parent {base} has changed" if parent_changes else "as an undo") in printed
    assert tenant.values() == {"pool": "5"}


def test_a_parent_is_protected_from_its_first_protected_child_until_it_leaves(tenant):
    root, base = tenant.api["root"], f"{tenant.name}/lib/base"

    def is_protected():
        return root.DescribeConfig(namespace=base).HasField("demands")

    tenant.publish(base, pool=5)
    tenant.protect(review=False, scope=f"{tenant.name}/prod")
    follows = {"parents": {"parents": [{"namespace": base}]}}
    root.Publish(namespace=f"{tenant.name}/test/shop", edit=follows)
    assert not is_protected()
    root.Publish(namespace=tenant.shop, edit=follows)
    assert is_protected()
    root.Publish(namespace=tenant.shop, edit={"parents": {}}, emergency="a test")
    assert not is_protected()


def test_a_new_parent_must_not_change_after_the_review(tenant):
    base = f"{tenant.name}/lib/base"
    tenant.publish(base, pool=5)
    tenant.publish(other=1)
    tenant.protect(min_bake_s=0)

    def drafted():
        target, parents = {"namespace": tenant.shop, "draft": "next"}, {"parents": [{"namespace": base}]}
        draft = tenant.api["ann"].EditDraft(**target, edit={"parents": parents}).draft
        return ["config", "publish", tenant.shop, "next", "--draft-revision", draft.revision]

    reviewed = drafted()
    tenant.api["ann"].Publish(namespace=base, edit=edit_of(pool=999))
    assert f"the new parent {base} has changed" in tenant.cairn["bob"](*reviewed, code=1)
    tenant.cairn["bob"](*drafted())
    assert tenant.values() == {"other": "1", "pool": "999"}


def test_a_reviewer_sees_whole_lines_and_is_told_of_a_stale_draft(tenant):
    tenant.publish(list="a" * 3000 + "old")
    tenant.draft("ann", list="a" * 3000 + "new")
    tenant.publish(other=1)
    tenant.protect()
    shown = tenant.cairn["bob"]("config", "draft", "show", tenant.shop, "next")
    assert "aaanew\n" in shown and "next: cairn config draft rebase" in shown


def test_a_pipelines_repair_does_not_use_up_the_undo(tenant):
    with_two_releases(tenant)
    plan = {"bake_s": 1, "repair": True}
    tenant.api["deploy"].Publish(namespace=tenant.shop, edit=edit_of(pool=4), rollout=plan)
    tenant.protect(min_bake_s=0)  # A promotion before the end of a demanded bake would count as the undo.
    complete = lambda: outcome(tenant.api["bob"].PromoteRollout, namespace=tenant.shop, complete=True)  # noqa: E731
    wait_until(lambda: tenant.values()["pool"] == "4" or complete() == OK, SECONDS, "the repair")
    assert "as an undo" in tenant.cairn["ann"]("config", "rollback", tenant.shop, 2)


def test_a_bad_schema_does_not_block_its_undo(tenant):
    tenant.publish(pool=5)
    tenant.api["root"].Publish(namespace=tenant.shop, edit=edit_of(extra=1) | {"schema": '{"required": ["extra"]}'})
    tenant.protect()
    tenant.cairn["ann"]("config", "rollback", tenant.shop, 1)
    assert tenant.values() == {"pool": "5"}


def test_a_first_shared_source_bakes_for_an_application_that_runs_on_its_defaults(tenant):
    tenant.publish(f"{tenant.name}/default/cart", pool=5)
    tenant.protect(review=False, scope=f"{tenant.name}/prod")
    assert "a bake" in tenant.cairn["ann"]("config", "set", f"{tenant.name}/prod/application", "pool", 0, code=1)
    tenant.cairn["ann"]("config", "set", f"{tenant.name}/prod/search", "pool", 0)


def test_protecting_a_namespace_without_history_warns(tenant):
    tenant.publish(pool=5)
    tenant.api["root"].SetRetention(namespace=tenant.shop, retention={"releases": 1})
    (warning,) = tenant.api["root"].Protect(protection={"scope": tenant.shop, "review": True}).warnings
    assert "nobody can undo" in warning


def test_a_promoted_undo_is_used_up_too(tenant):
    with_two_releases(tenant)
    during_a_slow_undo(tenant)
    tenant.protect()
    tenant.api["ann"].PromoteRollout(namespace=tenant.shop, complete=True)
    assert tenant.releases()[0].undo
    tenant.cairn["ann"]("config", "rollback", tenant.shop, 3, code=1)


def test_nobody_brings_back_a_retired_secret_alone_and_the_refusal_names_the_undo(tenant):
    with_two_releases(tenant)
    after_two_rotations(tenant)
    refusal = tenant.cairn["ann"]("config", "rollback", tenant.shop, 2, "--restore-secrets", code=1)
    assert f"run cairn config rollback {tenant.shop} 2 --keep-secrets" in refusal
    tenant.cairn["ann"]("config", "rollback", tenant.shop, 3, "--restore-secrets", code=1)


def test_the_printed_commands_lead_from_a_refusal_to_a_release(tenant):
    tenant.publish(pool=5)
    tenant.protect()
    ann, bob = tenant.cairn["ann"], tenant.cairn["bob"]
    assert "\n  next: repeat the change with --draft NAME" in ann("config", "set", tenant.shop, "pool", 20, code=1)
    ann("config", "set", tenant.shop, "pool", 20, "--draft", "next")
    assert "you have edited the draft" in ann("config", "draft", "show", tenant.shop, "next")
    assert tenant.shop in bob("config", "draft", "waiting")
    assert not any(tenant.shop in tenant.cairn[user]("config", "draft", "waiting") for user in ("ann", "drafter"))

    def reviewed():
        return shlex.split(bob("config", "draft", "show", tenant.shop, "next").partition("next: cairn ")[2])

    outdated = reviewed()
    ann("config", "set", tenant.shop, "pool", 2000, "--draft", "next")
    assert "Review it again" in bob(*outdated, code=1)
    bob(*reviewed())
    assert "written by ann, released by bob" in ann("config", "history", tenant.shop)


def test_a_reviewed_draft_goes_far_back_and_keeps_the_secrets(tenant):
    with_two_releases(tenant)
    bad_release(tenant, pool=0, extra=1)
    rotate(tenant, "second")
    tenant.protect(min_bake_s=0)
    assert '"password"' in tenant.cairn["ann"]("config", "rollback", tenant.shop, 1, "--draft", "back")
    draft = tenant.api["bob"].GetDraft(namespace=tenant.shop, draft="back").draft
    tenant.api["bob"].Publish(namespace=tenant.shop, draft="back", draft_revision=draft.revision)
    assert tenant.values() == {"pool": "4", "password": "second"}


def test_a_rebase_keeps_the_editors_and_adds_only_whoever_decides_a_conflict(tenant):
    tenant.publish(pool=5)
    tenant.draft("ann", pool=6)
    target = {"namespace": tenant.shop, "draft": "next"}
    tenant.publish(other=1)
    assert tenant.api["bob"].RebaseDraft(**target).draft.editors == ["ann"]
    tenant.publish(pool=7)
    assert tenant.api["bob"].RebaseDraft(**target, keep=["pool"]).draft.editors == ["ann", "bob"]
    assert not tenant.api["bob"].EditDraft(**target, restart=True).draft.editors
    assert tenant.api["chief"].EditDraft(**target, edit=edit_of(pool=8)).draft.editors == ["chief"]


def test_an_emergency_needs_its_right_and_leaves_four_traces(tenant, cluster):
    tenant.publish(pool=5)
    tenant.protect()
    words = ("config", "set", tenant.shop, "pool", 9, "--emergency")
    assert "config approve" in tenant.cairn["ann"](*words, "it burns", code=1)
    assert "has no reason" in tenant.cairn["chief"](*words, " ", code=1)
    before = metric_total(cluster.members[0], "cairn_config_last_emergency_timestamp_seconds")
    tenant.cairn["chief"](*words, "pool\x1b[2J\nis empty")
    root = tenant.cairn["root"]
    for printed in (root("config", "history", tenant.shop), root("doctor", code=None), root("auth", "audit")):
        line = next(line for line in printed.splitlines() if "emergency" in line and "is empty" in line)
        assert "chief" in line and "\x1b" not in printed
    assert metric_total(cluster.members[0], "cairn_config_last_emergency_timestamp_seconds") >= max(before, 1)
    assert f'protect "{tenant.shop}": review' in root("auth", "audit").replace('\\"', '"')


def test_a_reason_that_is_not_needed_makes_no_emergency(tenant):
    printed = tenant.cairn["ann"]("config", "set", tenant.shop, "pool", 9, "--emergency", "just in case")
    assert "does not count as an emergency" in printed and not tenant.releases()[0].emergency


def test_a_dry_run_reports_a_broken_schema_before_the_protection(tenant):
    tenant.api["root"].Publish(namespace=tenant.shop, edit={"schema": '{"properties": {"pool": {"maxLength": 1}}}'})
    tenant.protect()
    assert "schema" in outcome(tenant.api["ann"].Publish, **tenant.draft("ann", pool=20), dry_run=True)[1]
    assert "you have edited" in outcome(tenant.api["ann"].Publish, **tenant.draft("ann", pool=2), dry_run=True)[1]


def test_a_pipeline_is_exempt_only_where_every_review_names_it(tenant):
    tenant.protect(min_bake_s=0)
    tenant.api["root"].Protect(protection={"scope": tenant.name, "review": True})
    refusal = outcome(tenant.api["deploy"].Publish, namespace=tenant.shop, edit=edit_of(pool=1))[1]
    assert f"is protected by {tenant.name}: " in refusal


def test_only_root_changes_protections_and_mistakes_are_named(tenant, cluster):
    root = tenant.cairn["root"]
    for words, code, advice in [
        ([tenant.shop], 1, "demands nothing"),
        ([tenant.name, "--review"], 2, "add --prefix"),
        (["a b/c/d", "--review"], 1, "is no scope"),
        ([tenant.shop, "--min-bake", "8d"], 2, "1s to 7d"),
        ([tenant.shop, "--min-bake", "5"], 2, "1s to 7d"),
        ([tenant.shop, "--review", "--pipeline", "nobody"], 1, 'no user "nobody"'),
    ]:
        assert advice in root("config", "protect", *words, code=code)
    tenant.cairn["chief"]("config", "protect", tenant.shop, "--review", code=1)
    assert "has no namespace yet" in root("config", "protect", f"{tenant.name}/", "--prefix", "--review")
    assert "(before: review)" in root("config", "protect", tenant.name, "--prefix", "--min-bake", "1m")
    tenant.cairn["chief"]("config", "unprotect", tenant.name, "--prefix", code=1)
    assert f"\n{tenant.name} " in tenant.cairn["drafter"]("config", "protections")
    assert not cluster.user("stranger").Config.ListProtections().protections
    root("config", "unprotect", tenant.name, "--prefix")
    root("config", "unprotect", tenant.name, "--prefix", code=3)


def test_a_refusal_hides_a_child_that_the_caller_may_not_read(tenant, cluster):
    name = prepare(tenant, "none", "lib/parent")
    tenant.protect(scope=f"{tenant.name}/prod")
    owner = cluster.user("owner")
    grant(cluster.root, "owner", "config publish", namespace=name)
    refusal = outcome(owner.Config.Publish, namespace=name, edit=edit_of(pool=9))[1]
    assert "a namespace that you may not read" in refusal and "shop" not in refusal


@pytest.fixture(scope="module")
def person(cluster, tmp_path_factory):
    """Returns the calls of a person who signs on as the user `team`."""
    with Issuer(tmp_path_factory.mktemp("issuer")) as issuer:
        add_user(cluster.root, "team")
        for action in ORDINARY:
            grant(cluster.root, "team", f"config {action}", prefix=True)
        for audience in ("cairn", "console"):
            issuer.trust(cluster.root, name=audience, audience=audience)
            binding = {"user": "team", "claims": [{"name": "group", "value": "team"}]}
            change(cluster.root.Access.AddBinding, issuer=audience, binding=binding)

        def sign_on(subject, **claims):
            calls = cluster.caller(0, issuer.token(sub=subject, group="team", **claims)).Config
            wait_until(lambda: outcome(calls.ListProtections) == OK, SECONDS, "the issuer's keys")
            return calls

        yield sign_on


def test_people_of_one_user_review_each_other_but_nobody_themselves(tenant, cluster, person):
    tenant.protect(min_bake_s=0)
    tenant.api = tenant.api | {"eve": person("eve"), "team": cluster.caller().log_in("team").Config}
    draft = tenant.draft("eve", pool=1)
    for herself in (person("eve", name="Somebody Else"), person("eve", aud="console"), tenant.api["team"]):
        assert "edited the draft" in outcome(herself.Publish, **draft)[1]
    assert person("joe").Publish(**draft).release.editors == ["team (eve)"]
    assert "may be any of its people" in outcome(person("joe").Publish, **tenant.draft("team", pool=2))[1]


def test_the_seventeenth_editor_is_refused_only_where_a_review_needs_the_names(tenant, person):
    free = f"{tenant.name}/test/shop"
    tenant.protect()
    for number in range(17):
        calls = person(f"editor{number}")
        calls.EditDraft(namespace=free, edit=edit_of(pool=number))
        code, _ = outcome(calls.EditDraft, namespace=tenant.shop, edit=edit_of(pool=number))
        assert code == ("OK" if number < 16 else "FAILED_PRECONDITION")
    person("editor0").EditDraft(namespace=tenant.shop, edit=edit_of(pool=0))
    tenant.protect(scope=free)
    assert "editors are unknown" in tenant.api["bob"].GetDraft(namespace=free).review_obstacle


def test_without_logins_only_the_bake_holds_and_an_unsigned_draft_must_be_written_again(server, cli):
    shop = "acme/prod/shop"
    with secured(server) as own:
        calls, nobody = own.root.Config, client_of(cli, own)
        calls.Publish(namespace=shop, edit=edit_of(pool=1))
        calls.Protect(protection={"scope": shop, "review": True, "min_bake_s": 60})
        change(own.root.Auth.AuthDisable)
        assert "only their bakes hold" in nobody("doctor", code=None)
        assert "cairn auth setup" in nobody("config", "protect", "acme/prod/cart", "--review", code=1)
        assert "must be a rollout" in nobody("config", "set", shop, "pool", 2, code=1)
        nobody("config", "set", shop, "pool", 2, "--draft", "next")
        nobody("config", "rollout", "start", shop, "next", "--bake", "1m", "--dry-run")
        change(own.caller().Auth.AuthEnable)
        calls = own.root.log_in("root").Config
        draft = calls.GetDraft(namespace=shop, draft="next").draft
        named = {"namespace": shop, "draft": "next", "draft_revision": draft.revision, "rollout": BAKE}
        assert f"cairn config draft restart {shop} next" in outcome(calls.Publish, **named)[1]


def test_a_protection_holds_at_a_member_that_slept_through_it_and_after_a_crash_of_all(server):
    shop = "acme/prod/shop"
    with AuthCluster(server, members=3) as own:
        leader = own.leader()
        sleeper = (leader + 1) % 3
        awake, late = own.caller(leader).Config, own.caller(sleeper).Config
        change(late.Publish, namespace=shop, edit=edit_of(pool=1))
        own.members[sleeper].pause()
        change(awake.Protect, protection={"scope": shop, "min_bake_s": 60})
        unchecked = {"set": [{"key": "pool", "value": "2", "secret": False}]}
        sent = late.Publish.future(namespace=shop, edit=unchecked)
        own.members[sleeper].resume()
        assert sent.exception() is not None
        for member in own.members:
            member.kill()
        own.start()
        refusal = lambda: outcome(late.Publish, namespace=shop, edit=unchecked)[1]  # noqa: E731
        wait_until(lambda: "is protected" in refusal(), SECONDS, "the refusal")
        assert [item.value for item in late.GetConfig(namespace=shop).items] == ["1"]

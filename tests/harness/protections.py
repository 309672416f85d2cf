"""A cluster with people, and one tenant for each test of protections."""

import contextlib
import itertools

from .auth import add_user, grant, password_of
from .folders import cluster_with_secrets
from .logins import client_of, own_settings

ORDINARY = ("draft", "publish", "rollout")
RIGHTS = {
    "ann": ORDINARY,
    "bob": ORDINARY,
    "deploy": ORDINARY,
    "chief": (*ORDINARY, "approve", "reveal"),
    "drafter": ("draft",),
}
_TENANTS = (f"p{number}" for number in itertools.count())


@contextlib.contextmanager
def cluster_with_people(server, folder):
    with own_settings(folder), cluster_with_secrets(server, folder) as cluster:
        cluster.enable()
        cluster.people = {"root": cluster.root.Config}
        for user, actions in RIGHTS.items():
            add_user(cluster.root, user)
            for action in actions:
                grant(cluster.root, user, f"config {action}", prefix=True)
            cluster.people[user] = cluster.caller().log_in(user).Config
        yield cluster


def edit_of(**values):
    return {"set": [{"key": key, "value": str(value)} for key, value in values.items()]}


class Tenant:
    """`api[user]` makes calls, and `cairn[user]` runs commands."""

    def __init__(self, cli, cluster):
        self.name = next(_TENANTS)
        self.shop = f"{self.name}/prod/shop"
        self.api = cluster.people
        nobody = client_of(cli, cluster)
        self.cairn = {user: nobody.using(CAIRN_USER=user, CAIRN_PASSWORD=password_of(user)) for user in self.api}

    def protect(self, review=True, min_bake_s=300, scope=None):
        protection = {"scope": scope or self.shop, "review": review, "min_bake_s": min_bake_s}
        self.api["root"].Protect(protection=protection | {"pipeline_users": ["deploy"] if review else []})

    def publish(self, name=None, **values):
        return self.api["root"].Publish(namespace=name or self.shop, edit=edit_of(**values))

    def draft(self, user, name=None, **values):
        """Returns the fields with which a publication names the draft `next`."""
        name = name or self.shop
        revision = self.api[user].EditDraft(namespace=name, draft="next", edit=edit_of(**values)).draft.revision
        return {"namespace": name, "draft": "next", "draft_revision": revision}

    def values(self, name=None):
        return {item.key: item.value for item in self.api["root"].GetConfig(namespace=name or self.shop).items}

    def releases(self, name=None):
        return self.api["root"].History(namespace=name or self.shop).releases

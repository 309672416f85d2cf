"""`cairn zookeeper import` copies a real ensemble."""

from harness import zookeeper as zk
from harness.logins import client_of, own_settings
from harness.zookeeper_ensemble import Ensemble, needs_zookeeper
from harness.zookeeper_import import ANN, LOGIN, check_copy, write_sample

# Without these, ZooKeeper refuses an ACL of the two schemes.
SCHEMES = {
    "authProvider.x509": "org.apache.zookeeper.server.auth.X509AuthenticationProvider",
    "authProvider.sasl": "org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
}


@needs_zookeeper
def test_the_copy_equals_debians_zookeeper(server, cli, tmp_path):
    (digests := tmp_path / "digests").write_text(f"bob:other\n{LOGIN}\n")
    with (
        own_settings(tmp_path),
        Ensemble(settings=SCHEMES) as source,
        source.session() as original,
        zk.ZooKeeperCluster(server) as target,
    ):
        cairn, command = client_of(cli, target), ["zookeeper", "import", "--from", source.hosts]
        original.do(zk.create("/masked", acl=[(zk.READ, "world", "anyone"), ANN]))
        assert 'hides the digests in the ACL of "/masked"' in cairn(*command, code=1)

        write_sample(original)
        original.do(zk.delete("/masked"))
        assert 'does not let you read "/private"' in cairn(*command, code=1)

        command += ["--digest-file", digests]
        original.do(zk.create("/kerberos", acl=[*zk.OPEN_ACL, (zk.ALL, "sasl", "kafka")]))
        assert 'has the scheme "sasl"' in cairn(*command, code=1)

        original.do(zk.delete("/kerberos"))
        report = cairn.json(*command)
        with target.session() as copy:
            check_copy(original, copy, report)

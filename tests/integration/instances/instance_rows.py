"""The table of test_matrix.py: how each API writes and shows each meaning of an instance.

docs/reference/instances.md is generated from it. Each field of cairn.v1.Instance needs a row.
"""

import dataclasses

# gRPC and HTTP carry the same messages, so they share the key NATIVE.
NATIVE, CONSUL, EUREKA, CURATOR, AGENT = "gRPC, HTTP", "Consul", "Eureka", "Curator", "Agent"
DNS, XDS, GOSSIP, FILE = "DNS", "xDS", "Gossip", "Rendered file"
WAYS_IN = (NATIVE, CONSUL, EUREKA, CURATOR, AGENT)
WAYS_OUT = (NATIVE, CONSUL, EUREKA, DNS, XDS, GOSSIP, FILE)

PORT, GRPC_PORT = 8443, 9090
LISTED, LEFT_OUT, ONLY_SRV, LATER, STANDBY = "listed", "left out", "only in SRV", "lower priority", "`CAIRN_STANDBY`"
# The value that a field has in the native API.
AS_NATIVE = object()


@dataclasses.dataclass(frozen=True)
class Row:
    """One instance, the subject, gets this meaning. Its service also has one plain, healthy instance."""

    title: str
    fields: str  # of cairn.v1.Instance
    # What each way in adds to a plain registration. A text is a request that follows the registration.
    written: dict
    # With `key`, the place where each way out shows `value`. A way that is missing loses the meaning.
    # Without it, the state that each way shows.
    shown: dict
    key: str = "state"
    value: object = None
    gets_calls: bool = True  # wherever it is listed
    operator: tuple = ()  # a call of gRPC and its fields, after the registration through any API
    others: str = "healthy"  # or "critical", or "alike" for two copies of the subject


def everywhere():
    return {way: {} for way in WAYS_IN}


def own_fields(text):
    return {NATIVE: text, GOSSIP: text}


def spring_node(**metadata):
    return {"payload": {"metadata": metadata}}


def states(native, consul, eureka, dns=LEFT_OUT, xds=LEFT_OUT, file=LEFT_OUT):
    return {NATIVE: native, GOSSIP: native, CONSUL: consul, EUREKA: eureka, DNS: dns, XDS: xds, FILE: file}


def exits_with(code):
    return {"checks": [{"command": ["sh", "-c", f"exit {code}"], "failing-after": 1}]}


def eureka_port(number, is_enabled):
    return {"$": number, "@enabled": "true" if is_enabled else "false"}


WEIGHT = own_fields("`weight`") | {
    CONSUL: "`Weights.Passing`, `Meta.weight`",
    EUREKA: "`metadata.weight`",
    DNS: "SRV's weight",
    XDS: "the locality's weight",
    FILE: "`CAIRN_WEIGHT`",
}
ZONE = own_fields("`zone`") | {
    CONSUL: "`Meta.zone`",
    EUREKA: "`metadata.zone`",
    DNS: "TXT, `ZONE.zone`",
    XDS: "the locality",
    FILE: "`CAIRN_ZONE`",
}
TLS = own_fields("the protocol `https`") | {
    CONSUL: "`Meta.secure`",
    EUREKA: "`securePort`",
    DNS: "`_NAME._https`",
    FILE: "`CAIRN_TLS`",
}
AMAZON = {"@class": "com.netflix.appinfo.AmazonInfo", "name": "Amazon", "metadata": {"availability-zone": "north"}}

FIELDS = [
    Row(
        "Id",
        "id service",
        everywhere(),
        own_fields("`id`") | {CONSUL: "`ID`", EUREKA: "`instanceId`", FILE: "`CAIRN_ID`"},
        key="id",
        value=AS_NATIVE,
    ),
    Row(
        "Address and port",
        "address ports",
        everywhere(),
        own_fields("`address`, `ports`")
        | {
            CONSUL: "`Address`, `Port`",
            EUREKA: "`hostName`, `port`",
            DNS: "A, SRV",
            XDS: "the endpoint",
            FILE: "`CAIRN_HOST_PORT`",
        },
        key="target",
        value=AS_NATIVE,
    ),
    Row(
        "TLS",
        "ports",
        {
            NATIVE: {"ports": [{"number": PORT, "protocol": "https"}]},
            CONSUL: {"Meta": {"secure": "true"}},
            EUREKA: {"port": eureka_port(80, False), "securePort": eureka_port(PORT, True)},
            CURATOR: {"sslPort": PORT},
            AGENT: {"ports": [f"{PORT}/https"]},
        },
        TLS,
        key="tls",
        value=True,
    ),
    Row(
        "TLS, other forms",
        "ports",
        {
            NATIVE: {"metadata": {"secure": "true"}},
            CONSUL: {"Tags": ["secure=true"]},
            EUREKA: {"port": eureka_port(PORT, True), "securePort": eureka_port(PORT, True)},
        },
        TLS | {NATIVE: "the protocol `https`, or as registered"},
        key="tls",
        value=True,
    ),
    Row(
        "A plain port beside another with TLS",
        "ports",
        {
            NATIVE: {"ports": [{"number": PORT}, {"name": "admin", "number": 9443, "protocol": "https"}]},
            AGENT: {"ports": [str(PORT), "admin=9443/https"]},
        },
        own_fields("the first port")
        | {CONSUL: "`Port`", EUREKA: "`port`", DNS: "`_NAME._tcp`", XDS: "the endpoint", FILE: "`CAIRN_PORT`"},
        key="tls",
        value=False,
    ),
    Row(
        "A second port for gRPC",
        "ports",
        {
            NATIVE: {"ports": [{"number": PORT}, {"name": "grpc", "number": GRPC_PORT}]},
            CONSUL: {"Meta": {"gRPC_port": str(GRPC_PORT)}},
            EUREKA: {"metadata": {"gRPC_port": str(GRPC_PORT)}},
            CURATOR: spring_node(gRPC_port=str(GRPC_PORT)),
            AGENT: {"ports": [str(PORT), f"grpc={GRPC_PORT}"]},
        },
        own_fields("as registered")
        | {
            CONSUL: "`Meta.gRPC_port`",
            EUREKA: "`metadata.gRPC_port`",
            DNS: "`_NAME._grpc`",
            XDS: "the endpoint of gRPC's clients",
        },
        key="grpc_port",
        value=GRPC_PORT,
    ),
    Row(
        "Zone",
        "zone",
        {
            NATIVE: {"zone": "north"},
            CONSUL: {"Meta": {"zone": "north"}},
            EUREKA: {"metadata": {"zone": "north"}},
            CURATOR: spring_node(zone="north"),
            AGENT: {"zone": "north"},
        },
        ZONE,
        key="zone",
        value="north",
    ),
    Row(
        "Zone, other forms",
        "zone",
        {CONSUL: {"Locality": {"Zone": "north"}}, EUREKA: {"dataCenterInfo": AMAZON}},
        ZONE | {CONSUL: "as registered, or `Meta.zone`", EUREKA: "as registered, or `metadata.zone`"},
        key="zone",
        value="north",
    ),
    Row(
        "Version",
        "version",
        {
            NATIVE: {"version": "v7"},
            CONSUL: {"Meta": {"version": "v7"}},
            EUREKA: {"metadata": {"version": "v7"}},
            CURATOR: spring_node(version="v7"),
            AGENT: {"version": "v7"},
        },
        own_fields("`version`")
        | {CONSUL: "`Meta.version`", EUREKA: "`metadata.version`", DNS: "TXT", XDS: "splits", FILE: "`CAIRN_VERSION`"},
        key="version",
        value="v7",
    ),
    Row(
        "Weight",
        "weight",
        {
            NATIVE: {"weight": 5},
            CONSUL: {"Weights": {"Passing": 5, "Warning": 1}},
            EUREKA: {"metadata": {"weight": "5"}},
            CURATOR: spring_node(weight="5"),
            AGENT: {"weight": 5},
        },
        WEIGHT,
        key="weight",
        value=5,
    ),
    Row(
        "Weight, as Spring writes it",
        "weight",
        {CONSUL: {"Meta": {"weight": "5"}}},
        WEIGHT | {CONSUL: "as registered"},
        key="weight",
        value=5,
    ),
    Row(
        "Weight during a warning",
        "weight",
        {CONSUL: {"Weights": {"Passing": 9, "Warning": 3}, "Check": {"TTL": "1h", "Status": "warning"}}},
        WEIGHT | {CONSUL: "as registered"},
        key="weight",
        value=3,
    ),
    Row(
        "Tags",
        "tags",
        {NATIVE: {"tags": ["blue"]}, CONSUL: {"Tags": ["blue"]}, AGENT: {"tags": ["blue"]}},
        own_fields("`tags`") | {CONSUL: "`Tags`", DNS: "TXT, `TAG.NAME`", FILE: "`CAIRN_TAG_name`"},
        key="tag",
        value="blue",
    ),
    Row(
        "Metadata",
        "metadata",
        {
            NATIVE: {"metadata": {"rack": "twelve"}},
            CONSUL: {"Meta": {"rack": "twelve"}},
            EUREKA: {"metadata": {"rack": "twelve"}},
            CURATOR: spring_node(rack="twelve"),
            AGENT: {"metadata": {"rack": "twelve"}},
        },
        own_fields("`metadata`") | {CONSUL: "`Meta`", EUREKA: "`metadata`", FILE: "`CAIRN_META_key`"},
        key="rack",
        value="twelve",
    ),
    Row(
        "TTL",
        "ttl_s",
        {NATIVE: {"ttl_s": 3600}, AGENT: {"ttl": "1h"}},
        own_fields("`ttl_s`") | {EUREKA: "`leaseInfo`"},
        key="ttl_s",
        value=3600,
    ),
    Row(
        "The reason for a state",
        "note",
        {NATIVE: {}, CONSUL: {}, EUREKA: {}, CURATOR: {}},
        {NATIVE: "`note`", CONSUL: "a check's `Output`"},
        key="note",
        value="wrong data",
        operator=("SetStatus", {"state": "INSTANCE_STATE_WARNING", "note": "wrong data"}),
    ),
    Row(
        "Revisions",
        "generation create_revision mod_revision",
        {NATIVE: {}, CONSUL: {}, EUREKA: {}, CURATOR: {}},
        {NATIVE: "`create_revision`, `mod_revision`, `generation`", CONSUL: "`CreateIndex`, `ModifyIndex`"},
        key="revisions",
        value=AS_NATIVE,
    ),
]

CRITICAL = states("`CRITICAL`", "`critical`", "`DOWN`")
STANDS_BY = states("`PASSING`", "`critical`", "`STARTING`", ONLY_SRV, LATER, STANDBY)
WEIGHT_ZERO = {
    NATIVE: {"weight": 0},
    CONSUL: {"Meta": {"weight": "0"}},
    EUREKA: {"metadata": {"weight": "0"}},
    CURATOR: spring_node(weight="0"),
    AGENT: {"weight": 0},
}
HEALTHY = states("`PASSING`", "`passing`", "`UP`", LISTED, LISTED, LISTED)
CLOSED_PORT = 1

STATES = [
    Row("Passing", "state", everywhere(), HEALTHY),
    Row(
        "Warning",
        "state",
        {
            NATIVE: {"state": "INSTANCE_STATE_WARNING"},
            CONSUL: {"Check": {"TTL": "1h", "Status": "warning"}},
            AGENT: exits_with(1),
        },
        states("`WARNING`", "`warning`", "`UP`", LISTED, LISTED, LISTED),
    ),
    Row(
        "Starting",
        "state",
        {
            NATIVE: {"state": "INSTANCE_STATE_STARTING"},
            EUREKA: {"status": "STARTING"},
            CURATOR: spring_node(instance_status="STARTING"),
            AGENT: {"checks": [{"command": ["true"], "interval": "1h", "passing-after": 2}]},
        },
        states("`STARTING`", "`critical`", "`STARTING`"),
        gets_calls=False,
    ),
    Row(
        "Critical, by its own report",
        "state",
        {
            NATIVE: {"state": "INSTANCE_STATE_CRITICAL"},
            CONSUL: {"Check": {"TTL": "1h", "Status": "critical"}},
            EUREKA: {"status": "DOWN"},
            CURATOR: {"enabled": False},
        },
        CRITICAL,
        gets_calls=False,
    ),
    Row(
        "A check fails",
        "checks check_status",
        {
            NATIVE: {"checks": [{"id": "up", "tcp": {}, "port": CLOSED_PORT, "interval_ms": 1000, "failing_after": 1}]},
            CONSUL: {"Check": {"TCP": f"localhost:{CLOSED_PORT}", "Interval": "1s", "Status": "passing"}},
            AGENT: exits_with(2),
        },
        CRITICAL,
        gets_calls=False,
    ),
    Row(
        "Its TTL has run out",
        "ttl_s expired",
        {NATIVE: {"ttl_s": 2, "remove_after_s": 3600}, CONSUL: {"Check": {"TTL": "2s", "Status": "passing"}}},
        CRITICAL,
        gets_calls=False,
    ),
    Row(
        "Removed after its TTL",
        "remove_after_s",
        {NATIVE: {"ttl_s": 2, "remove_after_s": 1}, EUREKA: {"leaseInfo": {"durationInSecs": 1}}},
        states(LEFT_OUT, LEFT_OUT, LEFT_OUT),
        gets_calls=False,
    ),
    Row(
        "Held, because its whole service is silent",
        "held",
        {NATIVE: {"ttl_s": 2, "remove_after_s": 3600}},
        HEALTHY | {NATIVE: "`PASSING`, `held`"},
        others="alike",
    ),
    Row(
        "Critical, set by hand",
        "set_state decisions",
        {
            NATIVE: "POST /v1/registry/set-status",
            CONSUL: "PUT agent/service/maintenance/ID?enable=true",
            EUREKA: "PUT apps/APP/ID/status?value=DOWN",
        },
        CRITICAL,
        gets_calls=False,
    ),
    Row(
        "Draining",
        "draining",
        everywhere() | {EUREKA: "PUT apps/APP/ID/status?value=OUT_OF_SERVICE"},
        states("`DRAINING`", "`critical`", "`OUT_OF_SERVICE`"),
        gets_calls=False,
        operator=("Drain", {}),
    ),
    Row(
        "Standby by priority",
        "priority",
        {NATIVE: {"priority": 1}, AGENT: {"priority": 1}},
        STANDS_BY,
        gets_calls=False,
    ),
    Row("Standby by weight 0", "weight", WEIGHT_ZERO, STANDS_BY, gets_calls=False),
    Row(
        "Standby by an edit",
        "weight",
        {NATIVE: {}, CONSUL: {}, EUREKA: {}},
        STANDS_BY,
        gets_calls=False,
        operator=("Edit", {"weight": 0}),
    ),
    Row("A standby after the better instances have failed", "weight", WEIGHT_ZERO, HEALTHY, others="critical"),
    Row(
        "A host name, beside an instance with an IP address",
        "address",
        {NATIVE: {"address": "localhost"}, CONSUL: {"Address": "localhost"}, CURATOR: {"address": "localhost"}},
        HEALTHY | {DNS: ONLY_SRV, XDS: LEFT_OUT},
    ),
    Row(
        "In another namespace",
        "namespace",
        {NATIVE: {"namespace": "staging"}, AGENT: {"namespace": "staging"}},
        HEALTHY | {CONSUL: LEFT_OUT, EUREKA: LEFT_OUT},
    ),
]

ROWS = FIELDS + STATES

"""What the comparison of random calls overlooks, with a reason for each rule."""

import re

# Later versions of Consul have these fields too.
NEWER_FIELDS = {"Datacenter"}
# docs/reference/consul.md lists these, or they have no meaning: the agent's own metadata, hashes and made-up ids.
OTHER_FIELDS = {"TaggedAddresses", "ServiceTaggedAddresses", "ContentHash", "consul-network-segment"}
# Consul's put resets LockIndex, although its manual says that it counts the acquisitions.
OTHER_FIELDS |= {"LockIndex"}
# Consul repeats its headers in the answer of a transaction that only reads.
OTHER_FIELDS |= {"Index", "KnownLeader", "LastContact"}


def is_overlooked(entry):
    """Consul lists itself as a service, and cairn gives every node a serfHealth."""
    if not isinstance(entry, dict):
        return False
    return entry.get("CheckID") == "serfHealth" or "consul" in (entry.get("ID"), entry.get("ServiceID"))


def trimmed(value):
    if isinstance(value, list):
        return sorted((trimmed(entry) for entry in value if not is_overlooked(entry)), key=order_of)
    if not isinstance(value, dict):
        return value
    fields = {name: trimmed(field) for name, field in value.items() if not is_overlooked(field)}
    if "Node" in fields and "Address" in fields:
        fields.pop("ID", None)
    # Consul shows a maintenance's reason in Notes, and cairn in Output.
    if "_maintenance" in fields.get("CheckID", ""):
        fields.pop("Notes", None)
    # Consul leaves the old tags on a check.
    for name in ("ServiceTags", "Definition", "Type", "Output") if "CheckID" in fields else ():
        fields.pop(name, None)
    if "What" in fields:
        fields["What"] = re.sub(r"[0-9a-f-]{36}|\d+", "N", fields["What"])
    dropped = NEWER_FIELDS | OTHER_FIELDS
    return {name: field for name, field in fields.items() if name not in dropped and field not in (None, "", [], {})}


def order_of(entry):
    """Keys and the results of transactions keep their order. Other lists have none."""
    if isinstance(entry, dict):
        return "" if {"Key", "KV", "What"} & entry.keys() else repr(sorted((k, order_of(v)) for k, v in entry.items()))
    return repr([order_of(part) for part in entry] if isinstance(entry, list) else entry)


def comparable(call, ours, theirs):
    """Takes and returns (status, body) of cairn and of Consul."""
    method, path, _ = call
    # Today's Consul answers 404 for an unknown service or check.
    if path.startswith("agent/") and method == "PUT" and ours[0] == 404 and theirs[0] in (200, 400, 500):
        return ours, ours
    # Consul answers 500 for much invalid input.
    if method == "PUT" and (ours[0], theirs[0]) == (400, 500):
        return ours, ours
    # Consul reports a lock delay before any other error, and cairn reports it in its turn.
    if (ours[0], theirs[0]) == (409, 409) and "lock delay" in str(theirs[1]):
        return ours, ours
    if "?acquire" in path and ours[0] == 500 and theirs == (200, False):
        return ours, ours
    if "?keys" in path:
        return ours, theirs
    return (ours[0], trimmed(ours[1])), (theirs[0], trimmed(theirs[1]))

"""Exits with an error if the application's flagd library cannot use the file of flags."""

import json
import pathlib
import sys

from openfeature.contrib.tools.flagd.core import FlagdCore

text = pathlib.Path(sys.argv[1]).read_text()
FlagdCore().set_flags(text)
# The library would notice this only when the application asks for the flag.
for name, flag in json.loads(text)["flags"].items():
    if flag["defaultVariant"] not in flag["variants"]:
        sys.exit(f"the flag {name} has no variant {flag['defaultVariant']}")

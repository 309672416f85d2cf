"""A replica for test_platform_days.py. It prints each `mode` that it applies, and some modes harm it.

usage: replica.py NAMESPACE ID
"""

import contextlib
import os
import signal
import sys
import time

import cairn

NAMESPACE, ID = sys.argv[1:]
modes = []


def apply(config):
    modes.append(config["mode"])
    print(config["mode"], flush=True)


signal.signal(signal.SIGTERM, signal.default_int_handler)
with contextlib.suppress(KeyboardInterrupt), cairn.Client() as client:
    follower = client.follow_config(NAMESPACE, apply, client_id=ID)
    while True:
        time.sleep(0.5)  # allowed-sleep: the program's own pace
        if modes[-1] == "crash" or modes[0] == "crash at a start":
            os._exit(1)
        if modes[-1] == "sick":
            follower.set_unhealthy("no database")
        else:
            follower.set_healthy()

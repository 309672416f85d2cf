#!/usr/bin/env python3
"""Sees what is told of a run in which a check of the code under test fails, and that it can be made smaller.
usage: check_deaths.py SIMULATE"""
import re
import subprocess
import sys

SEED, STEP = 3, 1500  # early, so that the last events still include the members' starts


def fails(arguments: list[str]) -> str:
    """What such a run prints; it has to fail and to say where."""
    run = subprocess.run([sys.argv[1], *arguments], capture_output=True, text=True, timeout=240)
    told = re.search(rf"^FAILED seed {SEED} at step {STEP}, [\d.]+s \(crash\): ended by signal", run.stdout, re.M)
    if run.returncode != 1 or not told:
        sys.exit(f"{arguments} ended with {run.returncode} and said:\n{run.stdout}\n{run.stderr}")
    return run.stdout


planted = ["--seed", str(SEED), "--die-at-step", str(STEP)]
said = fails(planted)
again = re.search(r"^to see it again: simulate (.*)$", said, re.M)
if not again or not re.search(r"^  step \d+ at .*: member \d starts$", said, re.M):
    sys.exit(f"no way to see it again, or no events:\n{said}")
if fails(again[1].split()) != said:
    sys.exit("it is not the same again")
smaller = fails([*planted, "--shrink"])
if "check failed" not in smaller or "--members 1 --clients 1 --watchers 0" not in smaller.split("to see it again")[1]:
    sys.exit(f"it was not made smaller:\n{smaller}")
print("a run that dies is told of, and made smaller")

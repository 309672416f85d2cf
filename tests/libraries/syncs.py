"""Checks with strace that a library replaces its local copy durably."""

import re


def traced(trace):
    """Returns the words to put before a command. The command's process stays the caller's child."""
    return ["strace", "-Dfy", "--seccomp-bpf", "-e", "trace=fsync,/^rename", "-o", str(trace)]


def is_replaced_durably(trace, directory):
    """True if the trace shows a sync of a file in `directory`, then a rename, then a sync of `directory`."""
    folder = re.escape(str(directory.resolve()))
    return re.search(rf"fsync\(\d+<{folder}/.*rename.*fsync\(\d+<{folder}>", trace.read_text(), re.DOTALL) is not None

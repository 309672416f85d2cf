"""Runs one program for each library, side by side. Each reads a command a line and answers in JSON.

register(service, key, check_port), registered(), drain()   one instance with the id `key` and a TTL of 3 s
watch(service, cached), instances(), pick(zone, avoid)      one watch of all instances; pick makes 4,000 picks
watch_with_new_client(service)
crowd(service, key, count, ttl, return_within)              so many clients, each with one instance and one watch
crowd_lists()                                               the shortest list of the crowd, and how many are stale
follow(namespace), config(), get(kind, key)                 one follower, which rejects an item `reject`, and needs
                                                            a restart for an item `restart`
set_health(key)                                             `key` says why the program is unhealthy, or is empty
mark_failed()                                               the program is going to close because of an error
"""

import json
import subprocess

from harness import wait_until
from projects import ENVIRONMENT

NAMES = ("go", "node", "python")
PATIENCE = 60


class Drivers:
    def __init__(self, commands, folder, variables, seconds, name):
        """The libraries keep their default loggers, which write to files in `folder`."""
        self.processes, self._folder = {}, folder
        for library in NAMES:
            options = {"seconds": seconds, "name": name, "cache": str(folder / f"{library}.cache")}
            with (folder / f"{library}.log").open("w") as log:
                self.processes[library] = subprocess.Popen(
                    [*commands[library], json.dumps(options)],
                    env=ENVIRONMENT | variables,
                    stdin=subprocess.PIPE,
                    stdout=subprocess.PIPE,
                    stderr=log,
                    text=True,
                )

    def ask(self, do, **fields):
        """Returns each library's answer. The value LIBRARY of a field stands for the library's name."""
        for library, process in self.processes.items():
            own = {name: library if value == "LIBRARY" else value for name, value in fields.items()}
            print(json.dumps({"do": do, **own}), file=process.stdin, flush=True)
        return {library: json.loads(process.stdout.readline()) for library, process in self.processes.items()}

    def __call__(self, do, **fields):
        """Returns each library's value, and fails on an error."""
        answers = self.ask(do, **fields)
        assert not any("error" in answer for answer in answers.values()), answers
        return {library: answer.get("value") for library, answer in answers.items()}

    def expect(self, do, patience=PATIENCE, **wanted):
        """Waits until each library's value has the wanted fields."""

        def check():
            values = self(do)
            assert all(wanted.items() <= value.items() for value in values.values()), values
            return True

        wait_until(check, patience, f"{do} to have {wanted}", every=0.1)

    def logs(self):
        return {library: (self._folder / f"{library}.log").read_text() for library in NAMES}

    def expect_log(self, text):
        wait_until(lambda: all(text in log for log in self.logs().values()), PATIENCE, f"{text!r} in each log", 0.1)

    def close(self):
        """Each program must end by itself."""
        for process in self.processes.values():
            process.stdin.close()
        assert [process.wait(PATIENCE) for process in self.processes.values()] == [0] * len(NAMES)

    def kill(self):
        for process in self.processes.values():
            with process:
                process.kill()
        print(*(f"--- {library}\n{log}" for library, log in self.logs().items()), sep="\n")

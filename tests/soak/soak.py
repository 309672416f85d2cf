#!/usr/bin/python3
"""Drives every API of three members, restarts two of them again and again, and demands that their use levels off.

A restart would hide a leak, so the first member never restarts. It leads for about half of the time.
"""

import argparse
import collections
import contextlib
import itertools
import json
import pathlib
import random
import shutil
import sys
import threading
import time

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
import picture  # noqa: E402
import resources  # noqa: E402
import traffic  # noqa: E402
from harness import Cluster, find_server  # noqa: E402
from harness.cluster import free_port  # noqa: E402
from harness.receivers import Receiver, write_receivers  # noqa: E402
from harness.zookeeper import open_port  # noqa: E402

# Without a retention, history would stay until it fills most of the quota.
FLAGS = ["--auto-compaction-retention=1m", "--check-allow-cidr=127.0.0.0/8", "--bcrypt-cost=4"]
SAMPLES = 540
# A round fails if its member restarts meanwhile, or if it meets an election.
MOST_FAILED_SHARE = 0.05
LONGEST_SILENCE = 120  # seconds without a success of one kind, at the end


class Soak:
    def __init__(self, cluster, receiver):
        self.cluster, self.receiver, self.ended = cluster, receiver, threading.Event()
        self.samples = {member.name: [] for member in cluster.members}
        self.succeeded, self.failed, self.last_errors = collections.Counter(), collections.Counter(), {}
        self.succeeded_at, self.ended_at, self.restarts, self.crashes = {}, None, 0, []
        self.is_complete = False

    def count(self, name, times=1):
        self.succeeded[name] += times
        if times:
            self.succeeded_at[name] = time.monotonic()

    def drive(self, one_round, pause):
        kind = one_round.__name__
        while not self.ended.wait(pause):
            member = random.choice([member for member in self.cluster.members if member.running])
            try:
                one_round(member, f"{kind.replace('_', '')}-{time.time_ns()}")
                self.count(kind)
            except Exception as error:
                self.failed[kind] += 1
                self.last_errors[kind] = f"{error!r} {error.__cause__ or ''}"

    def restart_members(self, pause):
        """Stops the two members in turn, each once gently and once by kill -9. The receiver is also down meanwhile."""
        cluster = self.cluster
        for stop, number in itertools.cycle(itertools.product(["terminate", "kill"], [1, 2])):
            if self.ended.wait(pause):
                return
            if not all(each.running for each in cluster.members):
                return
            member = cluster.members[number]
            if random.random() < 0.5:
                cluster.lead_from(number)
            self.receiver.status = 503
            getattr(member, stop)()
            if stop == "terminate" and member.process.returncode != 0:
                self.crashes.append(f"{member.name} has answered SIGTERM with exit code {member.process.returncode}")
            self.ended.wait(pause / 10)
            member.start()
            self.receiver.status = 200
            cluster.wait_until_ready()
            cluster.lead_from(random.choice([0, number]))
            self.restarts += 1

    def take_sample(self, second):
        for member in self.cluster.members:
            if values := resources.sample(member):
                self.samples[member.name].append({"second": round(second, 1), **values})
        posts, self.receiver.posts = self.receiver.posts, []
        self.count("webhook", len(posts))

    def take_samples(self, seconds):
        began = time.monotonic()
        try:
            for number in range(1, SAMPLES + 1):
                if self.ended.wait(began + seconds * number / SAMPLES - time.monotonic()):
                    return
                self.take_sample(time.monotonic() - began)
                if number % (SAMPLES // 20) == 0:
                    print(f"{100 * number // SAMPLES}%:", resources.sample(self.cluster.members[0]), flush=True)
            self.is_complete = True
        finally:
            self.ended.set()

    def run(self, seconds, restart_every):
        threads = [threading.Thread(target=self.drive, args=each, daemon=True) for each in traffic.PAUSES.items()]
        threads.append(threading.Thread(target=self.take_samples, args=(seconds,), daemon=True))
        for thread in threads:
            thread.start()
        try:
            # A member ends with the thread that has started it, so no other thread may restart it.
            self.restart_members(restart_every)
        finally:
            self.ended.set()
        self.ended_at = time.monotonic()
        for thread in threads:
            thread.join(LONGEST_SILENCE)
        self.crashes += [f"{each.name} has ended:\n{each.log()}" for each in self.cluster.members if not each.running]
        if not self.is_complete:
            self.crashes.append("the run has ended early")

    def traffic_problems(self):
        for kind in [*(each.__name__ for each in traffic.PAUSES), "webhook"]:
            succeeded, failed = self.succeeded[kind], self.failed[kind]
            print(f"{kind}: {succeeded} succeeded, {failed} failed")
            is_silent = kind not in self.succeeded_at or self.succeeded_at[kind] < self.ended_at - LONGEST_SILENCE
            if is_silent or failed > MOST_FAILED_SHARE * (succeeded + failed):
                yield f"{kind} fails too often, or no longer succeeds; its last error: {self.last_errors.get(kind)}"

    def growth(self):
        for number, (member, series) in enumerate(self.samples.items()):
            # Only the disk outlasts a restart.
            for name in ["disk"] if number else resources.RESOURCES:
                values, resource = [each[name] for each in series], resources.RESOURCES[name]
                middle, last = resources.levels(values)
                print(f"{member}: {resource.title}: {middle:.0f} in the middle third, {last:.0f} in the last")
                if not resources.levels_off(values, resource):
                    yield f"{member}: {name} does not level off"


@contextlib.contextmanager
def soak_of(server, folder):
    """The members keep their data below `folder` meanwhile, and leave their logs there."""
    with Receiver() as receiver, contextlib.ExitStack() as stack:
        stack.callback(shutil.rmtree, folder / "data", ignore_errors=True)
        cluster = stack.enter_context(Cluster(server, flags=[*FLAGS, write_receivers(folder, receiver)], start=False))
        for member in cluster.members:
            open_port(member)
            member.log_path = folder / f"{member.name}.log"
            member.ports = {api: f"127.0.0.1:{free_port()}" for api in ("consul", "eureka", "spring-config", "dns")}
            urls = {api: f"{'dns' if api == 'dns' else 'http'}://{port}" for api, port in member.ports.items()}
            member.set_flags(
                data_dir=folder / "data" / member.name, **{f"listen_{api}_urls": urls[api] for api in urls}
            )
        cluster.start()
        yield Soak(cluster, receiver)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", type=pathlib.Path, help="a new folder for soak.svg, samples.json and the logs")
    parser.add_argument("--minutes", type=float, default=45, help="caches need 15 to fill, so the default is 45")
    parser.add_argument("--server", help="another cairnd than that of the build")
    options = parser.parse_args()
    if options.minutes <= 0 or options.folder.exists():
        parser.error("give a folder that does not exist yet, and more than 0 minutes")
    folder = options.folder.resolve()
    folder.mkdir(parents=True)
    with soak_of(find_server(options.server), folder) as soak:
        soak.run(60 * options.minutes, restart_every=60)
    if all(soak.samples.values()):
        (folder / "samples.json").write_text(json.dumps(soak.samples))
        (folder / "soak.svg").write_text(picture.draw(soak.samples))
    problems = soak.crashes or [*soak.traffic_problems(), *soak.growth()]
    print(f"{soak.restarts} restarts. The picture is {folder / 'soak.svg'}.")
    sys.exit("\n".join(f"FAILED: {problem}" for problem in problems) or 0)


if __name__ == "__main__":
    main()

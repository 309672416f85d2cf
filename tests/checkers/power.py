"""Power cuts: each member gets an ext4 image on a loop device, which a test can stop without a last write."""

import collections
import contextlib
import ctypes
import fcntl
import os
import pathlib
import shutil
import struct
import subprocess

import unsynced
from harness.slow import FAILING_SYNCS

CLONE_NEWNS = 0x20000
FS_IOC_SHUTDOWN, NOLOGFLUSH = 0x8004587D, 2


def why_not():
    """Returns why the power cannot be cut here, or None."""
    if os.geteuid() != 0 or not shutil.which("mkfs.ext4"):
        return "power cuts need root and mkfs.ext4"
    if subprocess.run(["unshare", "--mount", "losetup", "--find"], capture_output=True, check=False).returncode != 0:
        return "power cuts need mount namespaces and a free loop device"
    return None


class Disk:
    def __init__(self, image, folder):
        self.image, self.folder = image.resolve(), folder
        # A power cut can forget all that is below `top`, also the name of the data directory.
        self.top, self.data, self.records = folder / "top", folder / "top/data", folder / "records"
        folder.mkdir()
        with open(image, "xb") as file:
            file.truncate(2 << 30)
        subprocess.run(["mkfs.ext4", "-q", "-E", "lazy_journal_init=1", self.image], check=True)

    def mount(self):
        # Without `commit`, ext4 would write its journal every five seconds, and hide most missing syncs.
        subprocess.run(["mount", "-o", "loop,commit=600,noinit_itable", self.image, self.folder], check=True)
        self.top.mkdir(exist_ok=True)
        self.records.mkdir(exist_ok=True)

    def store_everything(self):
        subprocess.run(["sync", "--file-system", self.folder], check=True)

    def record_all_folders(self):
        folders = [parent for parent, _, _ in os.walk(self.top)]
        variables = [f"LD_PRELOAD={FAILING_SYNCS}", f"SYNCED_FOLDERS={self.records}"]
        subprocess.run(["env", *variables, "sync", *folders], check=True)

    def unmount(self):
        if self.folder.is_mount():
            subprocess.run(["umount", self.folder], check=True)

    def shut_down(self):
        descriptor = os.open(self.folder, os.O_RDONLY | os.O_DIRECTORY)
        try:
            # The call stops whichever file system holds the descriptor. After a failed mount, that is the machine's.
            device = os.fstat(descriptor).st_dev
            backing = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/loop/backing_file")
            if not backing.exists() or backing.read_text() != f"{self.image}\n":
                raise RuntimeError(f"{self.folder} is not on {self.image}")
            fcntl.ioctl(descriptor, FS_IOC_SHUTDOWN, struct.pack("I", NOLOGFLUSH))
        finally:
            os.close(descriptor)


class Power:
    def __init__(self, disks):
        self._disks, self.counts = disks, collections.Counter()

    def record_folders(self):
        """Lets cuts forget names. The records are hard links, so members then no longer shorten a file to delete it."""
        for member, disk in self._disks.items():
            member.environment["SYNCED_FOLDERS"] = disk.records

    def cut(self, members, tears=False, forgets_names=False):
        """The members lose all that they have not synced. They stay down, with their disks mounted again.

        `tears` stores a random half of the unsynced sectors instead. `forgets_names` also undoes what has happened in
        each folder since its own last sync. ext4 stores that when any file is synced, which POSIX does not promise.
        """
        for member in members:
            member.process.kill()
        for member in members:
            member.kill()
            disk = self._disks[member]
            written = unsynced.read_files(disk.data) if tears else {}
            disk.shut_down()  # This comes first, because unmounting syncs.
            disk.unmount()
            disk.mount()
            self.counts["torn files"] += sum(unsynced.tear(path, *file) for path, file in written.items())
            if forgets_names:
                assert "SYNCED_FOLDERS" in member.environment, "call record_folders() before the members start"
                self.counts["forgotten names"] += unsynced.forget_names(disk.top, disk.records)
            # All that the disk now holds is durable. The folders' records must say so too.
            if "SYNCED_FOLDERS" in member.environment:
                disk.record_all_folders()
            disk.store_everything()
        self.counts["cuts"] += 1


@contextlib.contextmanager
def own_disks(cluster, folder):
    """Use it after SlowDisks, and before the cluster starts. Only this thread and its children see the mounts."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNS) != 0:
        raise OSError(ctypes.get_errno(), "no mount namespace")
    subprocess.run(["mount", "--make-rprivate", "/"], check=True)
    with contextlib.ExitStack() as stack:
        disks = {}
        for member in cluster.members:
            disk = disks[member] = Disk(folder / f"{member.name}.ext4", folder / f"{member.name}-disk")
            stack.callback(disk.image.unlink)
            stack.callback(disk.unmount)
            stack.callback(member.kill)
            disk.mount()
            disk.store_everything()
            member.set_flags(data_dir=disk.data)
        yield Power(disks)

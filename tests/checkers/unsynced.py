"""Turns what ext4 has kept after a power cut into what a less careful disk or file system may keep."""

import fcntl
import os
import random
import shutil
import struct

SECTOR = 512
FS_IOC_GETVERSION = 0x80087601


def identity(path):
    """ext4 reuses an inode at once, but with another generation. synced_folders.cc writes the same text."""
    descriptor = os.open(path, os.O_RDONLY)
    try:
        (generation,) = struct.unpack("L", fcntl.ioctl(descriptor, FS_IOC_GETVERSION, bytes(8)))
        return f"{os.fstat(descriptor).st_ino}-{generation}"
    finally:
        os.close(descriptor)


def read_files(folder):
    """Returns each file's identity, and its content with the writes that are not synced."""
    return {path: (identity(path), path.read_bytes()) for path in folder.rglob("*") if path.is_file()}


def mix_sectors(stored, written, dice=random):
    """Each sector has its old or its new content, and the size is the old one, the new one, or a sector's end between.

    A sector that was never written reads as zeros.
    """
    between = range((len(stored) // SECTOR + 1) * SECTOR, len(written), SECTOR)
    size = dice.choice([len(stored), len(written), dice.choice(between or [len(written)])])
    old = stored.ljust(size, b"\0")
    new = written + old[len(written) :]
    return b"".join(dice.choice([old, new])[at : at + SECTOR] for at in range(0, size, SECTOR))[:size]


def tear(path, identity_before, written):
    """Returns true if the file now holds a part of its unsynced writes, and lacks another part."""
    if not path.is_file() or identity(path) != identity_before or (stored := path.read_bytes()) == written:
        return False
    mixed = mix_sectors(stored, written)
    path.write_bytes(mixed)
    return mixed not in (stored, written)


def forget_names(folder, records):
    """Gives the folder and its subfolders the entries of their last syncs, and returns the number of changes.

    A new file vanishes, and a removed or replaced one returns. A new subfolder vanishes with all that it holds.
    """
    record, changes = records / identity(folder), 0
    for entry in list(folder.iterdir()):
        synced = record / entry.name
        if entry.is_dir() and synced.is_symlink() and os.readlink(synced) == identity(entry):
            changes += forget_names(entry, records)
        elif entry.is_dir():
            shutil.rmtree(entry)
            changes += 1
        elif not (synced.is_file() and synced.samefile(entry)):
            entry.unlink()
            changes += 1
    for synced in record.glob("*"):
        if not synced.is_symlink() and not (folder / synced.name).exists():
            os.link(synced, folder / synced.name)
            changes += 1
    return changes

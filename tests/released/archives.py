"""Reads and writes .tar.xz files. It uses Python's modules, because a minimal Debian has no xz program."""

import pathlib
import tarfile


def unpack(archive: pathlib.Path, folder: pathlib.Path) -> None:
    with tarfile.open(archive) as opened:
        # Newer Python versions warn unless a filter is set, and older ones have no filters.
        opened.extraction_filter = getattr(tarfile, "data_filter", None)
        opened.extractall(folder)


def pack(archive: pathlib.Path, folder: pathlib.Path, names: list[str]) -> None:
    """Packs the named files and directories of a folder, without the name of their owner."""

    def anonymous(info: tarfile.TarInfo) -> tarfile.TarInfo:
        info.uid, info.gid, info.uname, info.gname = 0, 0, "root", "root"
        return info

    archive.parent.mkdir(parents=True, exist_ok=True)
    with tarfile.open(archive, "w:xz", format=tarfile.GNU_FORMAT, preset=9) as opened:
        for name in sorted(names):
            opened.add(folder / name, name, filter=anonymous)

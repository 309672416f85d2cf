"""Compares a folder with what it was."""

import hashlib


def fingerprint(folder):
    """Returns the mode and the content of everything in a folder."""

    def content(path):
        return None if path.is_dir() else hashlib.sha256(path.read_bytes()).digest()

    return {str(path.relative_to(folder)): (path.stat().st_mode, content(path)) for path in folder.rglob("*")}

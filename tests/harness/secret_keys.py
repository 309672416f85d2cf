"""Files for --secret-key-file."""

import base64
import os


def new_key():
    return base64.b64encode(os.urandom(32)).decode()


def write_keys(path, *keys):
    """Replaces the file in one step, and returns its path."""
    staged = path.with_suffix(".new")
    staged.touch(0o600)
    staged.write_text("".join(key + "\n" for key in keys))
    return staged.replace(path)

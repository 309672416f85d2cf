"""A file that keeps one protobuf message for the time when the cluster is away."""

import errno
import hashlib
import os
import pathlib
import tempfile
from typing import Any

from ._connection import log
from ._settings import Path

_DIGEST_BYTES = 32


def _sync_directory(path: pathlib.Path) -> None:
    """Makes a rename durable. Accepts a system or a directory that does not allow this."""
    try:
        descriptor = os.open(path, os.O_RDONLY)
        try:
            os.fsync(descriptor)
        finally:
            os.close(descriptor)
    except OSError as error:
        if error.errno not in (errno.EACCES, errno.EPERM, errno.EINVAL):
            raise


class LocalCopy:
    """The file holds a SHA-256 digest, then the message.

    The digest also covers `subject`, so it detects both damage and the copy of something else. Failures are only
    logged, because the program can run without the file.
    """

    def __init__(self, path: Path, subject: bytes) -> None:
        self._path = pathlib.Path(path).absolute()
        self._subject = subject

    def exists(self) -> bool:
        return os.path.exists(self._path)

    def load(self, message_class: Any) -> Any:
        """Returns the message, or None."""
        try:
            data = self._path.read_bytes()
        except OSError as error:
            log.warning("cannot read the local copy: %s", error)
            return None
        if data[:_DIGEST_BYTES] != self._digest(data[_DIGEST_BYTES:]):
            log.warning("%s is damaged, or is the copy of something else", self._path)
            return None
        return message_class.FromString(data[_DIGEST_BYTES:])

    def save(self, data: bytes) -> bool:
        """Replaces the file with a serialized message, in one step. Only its owner can read it. Returns success."""
        try:
            descriptor, name = tempfile.mkstemp(prefix=f".{self._path.name}.", dir=self._path.parent)
            try:
                with open(descriptor, "wb") as file:
                    file.writelines([self._digest(data), data])
                    file.flush()
                    os.fsync(descriptor)
                os.replace(name, self._path)
            finally:
                pathlib.Path(name).unlink(missing_ok=True)
            _sync_directory(self._path.parent)
        except OSError as error:
            log.warning("cannot write the local copy %s: %s", self._path, error)
            return False
        return True

    def _digest(self, data: bytes) -> bytes:
        digest = hashlib.sha256(hashlib.sha256(self._subject).digest())
        digest.update(data)
        return digest.digest()

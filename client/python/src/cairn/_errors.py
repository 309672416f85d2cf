"""The exceptions of the package."""


class Error(Exception):
    """The base class of the package's exceptions."""


class UnavailableError(Error):
    """No member has served the request in time."""


class RefusedError(Error):
    """The cluster refused the request or the login. `code` names the gRPC status, such as "PERMISSION_DENIED"."""

    def __init__(self, message: str, code: str = "UNKNOWN") -> None:
        super().__init__(message)
        self.code = code


class RejectedError(Error):
    """The program rejected its first configuration, and no local copy could replace it."""


class NoInstanceError(Error):
    """The service has no healthy instance."""


class ForkedError(Error):
    """The process has forked. The threads of registrations and watches run only in the parent."""


class ClosedError(Error):
    """The client, the registration or the watch is closed."""

"""What the tests of this folder share."""

import os
import pathlib
import shutil
import subprocess

SOURCE = pathlib.Path(__file__).resolve().parents[2]
BUILD = pathlib.Path(os.environ.get("CAIRN_BUILD_DIR", SOURCE / "build"))
CONSUMER = SOURCE / "tests/packages/consumer"


def run(*command, cwd=None, **variables):
    """Returns the output of a command that must succeed without a warning from CMake."""
    # A git hook sets variables that would point git at the project's own repository.
    environment = {name: value for name, value in os.environ.items() if not name.startswith("GIT_")} | variables
    result = subprocess.run(command, cwd=cwd, env=environment, capture_output=True, text=True, check=False)
    assert result.returncode == 0, f"{command}\n{result.stdout}\n{result.stderr}"
    assert "CMake Warning" not in result.stderr, result.stderr
    return result.stdout


def copy_sources(names, folder):
    for name in names:
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(SOURCE / name, folder / name, follow_symlinks=False)


def commit(folder, time="2021-02-03T04:05:06Z"):
    """Commits all files of the folder, which need not be a repository yet. Returns the short hash."""
    run("git", "init", "--quiet", "--initial-branch=main", cwd=folder)
    run("git", "add", "--all", cwd=folder)
    identity = ["-c", "user.name=Test", "-c", "user.email=test@example.invalid"]
    settings = {"GIT_COMMITTER_DATE": time, "GIT_CONFIG_GLOBAL": os.devnull}
    run("git", *identity, "commit", "--allow-empty", "--message=Test", cwd=folder, **settings)
    return run("git", "rev-parse", "HEAD", cwd=folder)[:7]

"""Users' projects outside the checkout, each with one library installed as its README says."""

import os
import pathlib
import re
import shutil
import subprocess
import sys
import types

import pytest
from harness import build_go, node
from harness.api import SOURCE_ROOT
from harness.cache import cached_folder, key_of
from harness.time_limit import untimed

HERE = pathlib.Path(__file__).resolve().parent
GO_LIBRARY = SOURCE_ROOT / "client/go"
GO_EXAMPLE = SOURCE_ROOT / "client/examples/go"
NODE_PROGRAMS = [*sorted((HERE / "node").iterdir()), SOURCE_ROOT / "client/examples/node/service.js"]
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith(("CAIRN_", "ETCDCTL_"))}
ENVIRONMENT["GOTOOLCHAIN"] = "local"
# Debug tables slow the linker down. The cache may be inside some other repository.
GO_FLAGS = f"{os.environ.get('GOFLAGS', '')} -ldflags=-w -buildvcs=false"


def run(command, variables=None, **options):
    environment = ENVIRONMENT | (variables or {})
    done = subprocess.run(command, env=environment, capture_output=True, text=True, check=False, **options)
    assert done.returncode == 0, f"{command}\n{done.stdout}{done.stderr}"
    return done.stdout


def readme_blocks(library, language):
    return re.findall(rf"```{language}\n(.*?)```", (SOURCE_ROOT / f"client/{library}/README.md").read_text(), re.DOTALL)


def make_repository(folder, *paths):
    """Makes `folder` a git repository whose branch main has the working files below `paths`."""
    listed = run(["git", "ls-files", "--cached", "--others", "--exclude-standard", *paths], cwd=SOURCE_ROOT)
    for name in listed.splitlines():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(SOURCE_ROOT / name, folder / name)
    git = ["git", "-C", folder, "-c", "user.name=test", "-c", "user.email=test@example.com"]
    run([*git, "init", "--initial-branch=main"])
    run([*git, "add", "."])
    # Equal files give an equal commit, so Go's cache of modules does not grow with each run.
    dates = dict.fromkeys(["GIT_AUTHOR_DATE", "GIT_COMMITTER_DATE"], "2026-01-01T00:00:00Z")
    run([*git, "commit", "--no-gpg-sign", "-m", "test"], dates)
    return folder


def _build_go(folder):
    shutil.copytree(HERE / "go", folder, dirs_exist_ok=True)
    shutil.copytree(GO_LIBRARY, folder / "third_party" / "cairn")
    shutil.copytree(GO_EXAMPLE, folder / "example", ignore=shutil.ignore_patterns("go.*"))
    (folder / "readme").mkdir()
    (folder / "readme" / "main.go").write_text(readme_blocks("go", "go")[0])
    run(["sh", "-ec", readme_blocks("go", "sh")[1]], cwd=folder)
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("GOFLAGS", GO_FLAGS)
        for program in ("driver", "readme", "scenarios"):
            build_go(folder, f"{folder}/bin/", f"./{program}")


def go_project():
    sources = [HERE / "go", GO_LIBRARY, GO_EXAMPLE, HERE / "projects.py", SOURCE_ROOT / "tests/harness/program.py"]
    return cached_folder(
        "go", key_of(sources, ["go", "env", "GOVERSION", "GOARCH", "GOFLAGS", "CGO_ENABLED"]), _build_go
    )


def _build_node(directory):
    library = node.install_library(directory)
    for program in NODE_PROGRAMS:
        shutil.copy(program, directory)
        shutil.copy(program, library)  # Biome checks this copy.
    node.compile_strictly(library, directory, *(program.name for program in NODE_PROGRAMS))


def node_project():
    """Compiling the project's programs checks them and the installed type declarations."""
    sources = [*(SOURCE_ROOT / name for name in (*node.SOURCES, "tests/harness/node.py")), HERE / "projects.py"]
    tools = ["node", "--print", "process.version + process.arch"], ["npm", "--version"]
    directory = cached_folder("node", key_of([*sources, *NODE_PROGRAMS], *tools), _build_node)
    return types.SimpleNamespace(directory=directory, library=directory / node.LIBRARY)


@untimed()
def make_venv(folder):
    """Returns the interpreter."""
    run([sys.executable, "-m", "venv", folder])
    return folder / "bin" / "python"


@untimed()
def pip(python, *arguments, **options):
    # Without bytecode files, each step of a build would compile the build tools again.
    variables = {"PYTHONDONTWRITEBYTECODE": "", "PIP_DISABLE_PIP_VERSION_CHECK": "1"}
    run([python, "-m", "pip", *arguments], variables, **options)

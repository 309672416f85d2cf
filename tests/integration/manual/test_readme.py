"""Runs the example of README.md against three members. This is the cluster test of ./test --quick."""

import os
import subprocess

from harness.api import SOURCE_ROOT
from harness.pages import contains, read_steps


def run_lines(script, directory, environment):
    """Returns the output of the lines. A line that ends with & must print something before the next line runs."""
    output, background = "", []
    options = {"cwd": directory, "env": environment, "stdout": subprocess.PIPE, "text": True}
    try:
        for line in script.splitlines():
            command = ["timeout", "60", "bash", "-c", "exec " + line.removesuffix("&")]
            if line.endswith("&"):
                background.append(subprocess.Popen(command, **options))
                output += background[-1].stdout.readline()
            else:
                output += subprocess.run(command, check=True, **options).stdout
        for process in background:
            output += process.stdout.read()
            assert process.wait() == 0
    finally:
        for process in background:
            process.terminate()
            process.wait()
    return output


def test_the_example_prints_what_the_readme_shows(cli, cluster, tmp_path):
    (tmp_path / "build").mkdir()
    (tmp_path / "build" / "cairn").symlink_to(os.path.abspath(cli))
    (step,) = [step for step in read_steps((SOURCE_ROOT / "README.md").read_text()) if step.section == "Try it"]
    output = run_lines(step.text, tmp_path, {**os.environ, "CAIRN_ENDPOINTS": ",".join(cluster.endpoints)})
    assert step.expected and contains(output, step.expected), output

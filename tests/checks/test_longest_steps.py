"""Runs longest_steps.py around the real ctest."""

import pathlib
import re
import subprocess
import sys

import pytest

SCRIPT = [sys.executable, pathlib.Path(__file__).with_name("longest_steps.py"), "steps"]
CTEST = ["ctest", "--output-on-failure"]


@pytest.fixture
def folder(tmp_path):
    earlier = "# ninja log v5\n0\t900000\t1\told\ta\n"
    new = "0\t70000\t2\tx/CMakeFiles/core.dir/Unity/core.cc.o\tb\n0\t60000\t2\ta.pb.h\tc\n0\t60000\t2\ta.pb.cc\tc\n"
    for name in ("steps", "build"):
        (tmp_path / name).mkdir()
    (tmp_path / "steps/timed").write_text("80 install packages\n")
    (tmp_path / "steps/build.ninja_log").write_text(earlier)
    (tmp_path / "build/.ninja_log").write_text(earlier + new)
    return tmp_path


def run(folder, *command):
    return subprocess.run([*SCRIPT, *command], cwd=folder, capture_output=True, text=True, check=False)


def steps(output):
    return re.findall(r"^ +\d+\.\d s  (.*)", output, re.MULTILINE)


def test_only_the_steps_of_this_run_are_listed(folder):
    expected = ["install packages", "build: compile core.cc of core", "build: generate a.pb.h"]
    assert steps(run(folder).stdout) == expected


def test_the_summary_follows_ten_steps(folder):
    (folder / "CTestTestfile.cmake").write_text("".join(f"add_test(t{i} true)\n" for i in range(12)))
    done = run(folder, *CTEST)
    before, _, after = done.stdout.partition("100% tests passed, 0 tests failed out of 12")
    assert done.returncode == 0
    assert len(steps(before)) == 10
    assert after.strip().startswith("Total Test time")


def test_a_failure_keeps_its_summary_and_exit_code(folder):
    nested = "echo '100% tests passed, 0 tests failed out of 7'; exit 1"
    (folder / "CTestTestfile.cmake").write_text(f'add_test(bad sh -c "{nested}")\n')
    done = run(folder, *CTEST)
    before, _, after = done.stdout.partition("The longest steps")
    assert done.returncode == 8
    assert "out of 7" in before
    assert "test bad" in steps(after)
    assert re.search(r"1 tests failed out of 1\n.*The following tests FAILED:\n.*bad", after, re.DOTALL)


def test_progress_arrives_early_and_a_signal_reaches_the_command(folder):
    with subprocess.Popen([*SCRIPT, "cat"], cwd=folder, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        process.stdin.write(b"Start 1: first\n")
        process.stdin.flush()
        assert process.stdout.readline() == b"Start 1: first\n"
        process.terminate()
        assert process.wait() == 128 + 15

"""Runs longest_steps.py around the real ctest."""

import os
import pathlib
import re
import subprocess
import sys

import pytest

HERE = pathlib.Path(__file__).resolve().parent
SCRIPT = [sys.executable, HERE / "longest_steps.py", "steps"]
CTEST = ["ctest", "--output-on-failure"]


@pytest.fixture
def folder(tmp_path):
    compiled = "70.00 60.00 5.00 compile build/x/CMakeFiles/core.dir/Unity/core.cc.o\n"
    (tmp_path / "steps").write_text(compiled + "80,000 1,500 0,500 install packages\n")
    return tmp_path


def run(folder, *command):
    environment = {**os.environ, "CAIRN_STEP_TIMES": str(folder / "steps")}
    return subprocess.run([*SCRIPT, *command], cwd=folder, env=environment, capture_output=True, text=True, check=False)


def declare(folder, tests):
    (folder / "CTestTestfile.cmake").write_text(f"include([[{HERE}/timed_tests.cmake]])\n{tests}")


def steps(output):
    return re.findall(r"^ +\d+\.\d s +\d+\.\d s  (.*)", output, re.MULTILINE)


def test_the_steps_have_their_wall_and_processor_times(folder):
    lines = [" ".join(line.split()) for line in run(folder).stdout.splitlines()]
    assert lines[3:5] == ["80.0 s 2.0 s install packages", "70.0 s 65.0 s compile core.cc in build"]


def test_the_summary_follows_ten_steps(folder):
    declare(folder, "".join(f"add_test(t{i} true)\n" for i in range(12)))
    done = run(folder, *CTEST)
    before, _, after = done.stdout.partition("100% tests passed, 0 tests failed out of 12")
    assert done.returncode == 0
    assert len(steps(before)) == 10
    assert after.strip().startswith("Total Test time")


def test_a_failure_keeps_its_summary_and_exit_code(folder):
    nested = "echo '100% tests passed, 0 tests failed out of 7'; exit 1"
    declare(folder, f'add_test(bad sh -c "{nested}")\n')
    done = run(folder, *CTEST)
    before, _, after = done.stdout.partition("The longest steps")
    assert done.returncode == 8
    assert "out of 7" in before
    assert "test bad" in steps(after)
    assert re.search(r"1 tests failed out of 1\n.*The following tests FAILED:\n.*bad", after, re.DOTALL)


def test_a_crash_is_no_expected_failure(folder):
    declare(folder, 'add_test(crash sh -c "kill -SEGV $$")\nset_tests_properties(crash PROPERTIES WILL_FAIL ON)\n')
    done = run(folder, *CTEST)
    assert done.returncode == 8
    assert "SEGFAULT" in done.stdout


def test_progress_arrives_early_and_a_signal_reaches_the_command(folder):
    with subprocess.Popen([*SCRIPT, "cat"], cwd=folder, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        process.stdin.write(b"Start 1: first\n")
        process.stdin.flush()
        assert process.stdout.readline() == b"Start 1: first\n"
        process.terminate()
        assert process.wait() == 128 + 15

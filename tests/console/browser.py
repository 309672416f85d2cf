"""Uses the console in headless Chromium as a person does: by the labels on the screen, with pointer and keyboard."""

import contextlib
import pathlib
import shutil
import subprocess
import urllib.parse

from harness.auth import password_of
from harness.cluster import free_port
from harness.waiting import wait_until
from selenium import webdriver
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.action_chains import ActionChains
from selenium.webdriver.common.keys import Keys
from selenium.webdriver.support.select import Select

PATIENCE_SECONDS = 60
# The console does not repeat an action that an election has cut off, so a busy machine must not cause elections.
MEMBER_FLAGS = ["--election-timeout=5000"]
DESKTOP, LAPTOP, PHONE = (1440, 900), (1280, 800), (390, 800)
WRONG_COMMAND_LINE = 2

# A page that parsed this text as HTML would get the attribute data-injected.
HTML = """<img data-injected src=x onerror="alert('1')">"""

_VISIBLE = """
const scope = document.querySelector("dialog[open]") ?? document;
const visible = (selector) => [...scope.querySelectorAll(selector)].filter((element) => element.checkVisibility());
"""
_FIND_CONTROL = """
const [label, near] = arguments;
return visible("a, button").find((control) =>
  [control.textContent.trim(), control.ariaLabel].includes(label) && !control.disabled &&
  (!near || control.closest("li, tr, aside, header")?.textContent.includes(near)));
"""
_FIND_FIELD = """
return visible("input, textarea, select").find((field) =>
  (field.ariaLabel ?? field.labels[0].querySelector("span").textContent) === arguments[0]);
"""
_FIND_EDITOR = """
return document.querySelector("dialog .editor")?.shadowRoot?.querySelector(`[aria-label="${arguments[0]}"]`);
"""
_EDITOR_TEXTS = """
const root = document.querySelector("dialog .editor")?.shadowRoot;
return [...(root?.querySelectorAll(arguments[0]) ?? [])].map((element) => element.textContent);
"""
_TEXTS = """
return [...document.querySelectorAll(arguments[0])].map((element) => element.innerText ?? element.textContent);
"""
_INTERCEPT = """
const [path, trouble] = arguments, real = fetch;
const released = new Promise((resolve) => (window.release = resolve));
window.fetch = async (url, options) => {
  if (!url.endsWith(path)) return real(url, options);
  window.fetch = real;
  window.isHeld = true;
  if (trouble === "slow request") await released;
  const answer = await real(url, options);
  if (trouble === "lost answer") throw new TypeError("Failed to fetch");
  await released;
  return answer;
};
"""


class Document(str):
    """A text that Console.fill() writes into the editor."""


@contextlib.contextmanager
def chromium(host="127.0.0.1"):
    options = webdriver.ChromeOptions()
    options.binary_location = shutil.which("chromium") or "chromium"
    options.ignore_local_proxy_environment_variables()
    options.set_capability("goog:loggingPrefs", {"browser": "SEVERE"})
    # The sandbox does not work as root. The browser can resolve no name, so it reaches only the members.
    for flag in ("headless=new", "no-sandbox", "disable-gpu", "disable-dev-shm-usage", "no-proxy-server"):
        options.add_argument(f"--{flag}")
    options.add_argument(f"--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE {host}")
    # These flags save CPU: no animations, no toolbar, and no new process for each test.
    options.add_argument("--force-prefers-reduced-motion")
    options.add_argument("--kiosk")
    options.add_argument("--disable-site-isolation-trials")
    options.add_argument("--disable-features=BackForwardCache,ProactivelySwapBrowsingInstance,RenderDocument")
    service = Service(shutil.which("chromedriver") or "chromedriver", port=free_port())
    driver = webdriver.Chrome(service=service, options=options)
    try:
        yield driver
    finally:
        driver.quit()


class Console:
    """The console of one member. Each method waits until its control or text is there."""

    def __init__(self, driver, endpoint, cli, scheme="http"):
        self.driver = driver
        self.url = f"{scheme}://{endpoint}/console"
        self._cli = cli
        self._unused_endpoint = f"127.0.0.1:{free_port()}"
        # The previous test's console must be unloaded. A page of the same site saves the start of a process.
        driver.get(f"{scheme}://{endpoint}/livez")
        driver.execute_script("sessionStorage.clear()")
        driver.get_log("browser")
        self.resize(DESKTOP)

    def devtools(self, method, **parameters):
        return self.driver.execute_cdp_cmd(method, parameters)

    def script(self, source, *arguments):
        return self.driver.execute_script(source, *arguments)

    def wait(self, condition, what):
        try:
            return wait_until(condition, PATIENCE_SECONDS, what, every=0.1)
        except TimeoutError as error:
            raise AssertionError(f"{error}. The page shows:\n{self.text('body')}") from error

    def resize(self, size):
        width, height = size
        self.devtools(
            "Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=False
        )

    def open(self, page, **parameters):
        self.driver.get(f"{self.url}#/{page}?{urllib.parse.urlencode(parameters)}")

    @contextlib.contextmanager
    def new_tab(self):
        """Works in a new tab, which starts with an empty sessionStorage, and closes it afterwards."""
        first = self.driver.current_window_handle
        self.driver.switch_to.new_window("tab")
        self.resize(DESKTOP)
        try:
            yield
        finally:
            self.driver.close()
            self.driver.switch_to.window(first)

    @contextlib.contextmanager
    def slow_answer(self, path):
        """The next call to the path takes effect, and its answer arrives when the block ends."""
        self.script(_INTERCEPT, path, "slow answer")
        yield
        self.script("release()")

    @contextlib.contextmanager
    def slow_request(self, path):
        """The next call to the path reaches the member when the block ends."""
        self.script(_INTERCEPT, path, "slow request")
        yield
        self.script("release()")

    def lose_answer(self, path):
        """The next call to the path takes effect, and its answer never arrives."""
        self.script(_INTERCEPT, path, "lost answer")

    def texts(self, selector):
        return self.script(_TEXTS, selector)

    def text(self, selector="main"):
        return "\n".join(self.texts(selector))

    def expect(self, *texts, within="main"):
        def shows_all():
            shown = self.text(within)
            return all(text in shown for text in texts)

        self.wait(shows_all, f"{texts} in {within}")

    def expect_gone(self, text, within="main"):
        self.wait(lambda: text not in self.text(within), f"{text!r} to leave {within}")

    def expect_rows(self, names):
        """Waits until the links that name the tables' rows are exactly these."""
        wanted = list(names)
        self.wait(lambda: self.texts("tbody th a") == wanted, f"the rows {wanted}")

    def expect_filter(self, text):
        """Waits until a filter has taken effect, which it does after a pause in typing."""
        in_url = "return [...new URLSearchParams(location.hash.split('?')[1]).values()].includes(arguments[0])"
        self.wait(lambda: self.script(in_url, text), f"the filter {text!r}")
        self.expect_gone("Loading")

    def click(self, label, near=None):
        """Clicks a link or button, in the dialog if one is open. `near` is a text of the control's row or panel."""

        def attempt():
            control = self.script(_VISIBLE + _FIND_CONTROL, label, near)
            self.script("arguments[0].scrollIntoView({block: 'center'})", control)
            control.click()
            return True

        self.wait(attempt, f"the control {label!r}")

    def field(self, label):
        return self.wait(lambda: self.script(_VISIBLE + _FIND_FIELD, label), f"the field {label!r}")

    def fill(self, label, value):
        """Replaces a field's text, chooses from a list, or toggles a checkbox if `value` is True."""
        if isinstance(value, Document):
            self.write(label, value)
            return
        field = self.field(label)
        if value is True:
            field.click()
        elif isinstance(value, pathlib.Path):
            field.send_keys(str(value))
        elif field.tag_name == "select":
            Select(field).select_by_visible_text(value)
        else:
            self.script("arguments[0].focus(); arguments[0].select()", field)
            self.devtools("Input.insertText", text=value)
            if self.script("return Boolean(arguments[0].closest('.filter'))", field):
                self.expect_filter(value)

    def write(self, label, text):
        """Replaces the text in the dialog's editor."""
        self.wait(lambda: self.script(_FIND_EDITOR, label), f"the editor {label!r}").click()
        ActionChains(self.driver).key_down(Keys.CONTROL).send_keys("a").key_up(Keys.CONTROL).perform()
        self.devtools("Input.insertText", text=text)
        self.wait(lambda: self.editor_texts(".cm-line") == text.split("\n"), "the text in the editor")

    def editor_texts(self, selector):
        return self.script(_EDITOR_TEXTS, selector)

    def press(self, *keys):
        self.driver.switch_to.active_element.send_keys(*keys)

    def focused(self):
        return self.script("const at = document.activeElement; return at.ariaLabel ?? at.textContent")

    def submit(self, label, fields=None, confirm=None, near=None):
        """Opens an action's dialog, fills it in and submits it. Returns the command that the dialog has shown."""
        self.click(label, near)
        self.expect("Cancel", within="dialog")
        for name, value in (fields or {}).items():
            self.fill(name, value)
        assert bool(self.texts("dialog [type=submit][aria-disabled=true]")) == (confirm is not None)
        if confirm is not None:
            self.fill(f"Type {confirm} to confirm", confirm)
        command = self.text("dialog code.cmd")
        self.check_command(command)
        self.click("Save" if label == "Edit" else label)
        return command

    def act(self, label, fields=None, confirm=None, near=None):
        """Like `submit`, for an action that succeeds."""
        command = self.submit(label, fields, confirm, near)
        self.wait(lambda: not self.texts("dialog"), f"the dialog of {label!r} to close")
        return command

    def command(self):
        """Returns the command in the bar at the bottom."""
        command = self.text(".cli code")
        self.check_command(command)
        return command

    def run_command(self, command, endpoint, *options, typed=""):
        """Runs a command of the console in bash."""
        words = [self._cli, "--endpoints", endpoint, *options]
        script = f'words=("$@"); cairn() {{ exec "${{words[@]}}" "$@"; }}; {command}'
        options = {"input": typed, "capture_output": True, "text": True, "timeout": PATIENCE_SECONDS}
        return subprocess.run(["bash", "-c", script, "bash", *words], check=False, **options)

    def check_command(self, command):
        """Fails if `cairn` rejects the words. No member listens at the endpoint, so the command has no effect."""
        done = self.run_command(command, self._unused_endpoint, "--timeout", "1ms")
        asks = "--yes" in done.stderr or "--password-file" in done.stderr
        assert done.returncode != WRONG_COMMAND_LINE or asks, f"{command}: {done.stderr}"

    def log_in(self, user, password):
        self.fill("User", user)
        self.fill("Password", password)
        self.click("Log in")

    def become(self, user):
        """Starts afresh with the login of a user of harness.auth."""
        self.open("overview")
        self.script("sessionStorage.clear()")
        self.driver.refresh()
        self.log_in(user, password_of(user))
        self.expect(user, within="nav")
        return self

    def check_clean(self):
        """Fails after a script error, a breach of the Content-Security-Policy, or an injection of HTML."""
        assert not self.texts("[data-injected]")
        errors = [entry for entry in self.driver.get_log("browser") if entry["source"] != "network"]
        assert not errors, errors

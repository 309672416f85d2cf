"""Makes the folder of a Config Server from a seed."""

import random

APPLICATIONS = ["shop", "api-gateway"]
PROFILES = ["prod", "eu", "blue"]
WORDS = ["yes", "Yes", "yEs", "NO", "on", "Off", "y", "n", "true", "False", "~", "null", ".inf", "-.Inf", ".nan"]
WORDS += ["2001-12-14", "12:30:45", "8080:80", "1.2.3", "text"]
TEXTS = ['"off"', "'0644'", "!!str no", "a b", '"tab\\there"', "'it''s'", "é", "[]", ""]
PLACEHOLDERS = ["${v0}", "x${v1:none}y", "${absent}", "${absent:${v2}}", "${absent:}", "${absent:a:b}"]
CONDITIONS = ["prod", "eu", "'!prod'", "prod & eu", "blue | eu", "'prod & !(eu | blue)'", "prod,blue", "default"]


class RandomFiles:
    """With `brackets`, maps have keys that Spring puts in brackets. Its merged documents mangle these."""

    def __init__(self, seed, brackets):
        self.random, self.brackets = random.Random(seed), brackets

    def some(self, choices, most):
        return self.random.sample(choices, self.random.randint(1, most))

    def number(self):
        """Returns a text that may be a number of YAML 1.1, or nearly one."""

        def digits(choices="0123456789_", most=4):
            return self.random.choice(choices[:-1]) + "".join(
                self.random.choices(choices, k=self.random.randrange(most))
            )

        forms = [digits(), digits(most=25), "0" + digits(), "0x" + digits("09aF_"), "0b" + digits("012_"), "0o17"]
        forms += [f"{digits()}.{digits()}", f".{digits()}", f"{digits()}.", f"{digits(most=2)}:{digits(most=2)}"]
        forms += [f"{digits()}{self.random.choice(['e', 'E+', '.5e-'])}{self.random.randrange(9)}", "1:30.5"]
        return self.random.choice(["", "", "-", "+"]) + self.random.choice(forms)

    def simple(self):
        return self.number() if self.random.random() < 0.6 else self.random.choice(WORDS)

    def scalar(self):
        kind = self.random.random()
        if kind < 0.15:
            return f"'{self.random.choice(PLACEHOLDERS)}'"
        return self.random.choice(TEXTS) if kind < 0.3 else self.simple()

    def entries(self, depth):
        """Returns the lines of a map. The first letter of a key decides the kind of its value."""
        keys = ["s0", "s1", "s-two", "sThree", "l0", "l1"] + (["m0", "m1"] if depth < 2 else [])
        keys += ["404", "0x10", "on", "'no'", "'[a.b]'", "'[/**]'"] if self.brackets and depth else []
        lines = []
        for key in self.some(keys, 5):
            if key.startswith("m"):
                lines += [f"{key}:", *(f"  {line}" for line in self.entries(depth + 1))]
            elif key.startswith("l"):
                elements = [self.scalar() if key == "l0" else f"a: {self.scalar()}" for _ in self.some("abc", 3)]
                lines += [f"{key}:", *(f"- {element or '~'}" for element in elements)]
            else:
                lines.append(f"{key}: {self.scalar()}")
        if depth and self.random.random() < 0.3:
            starts = [number for number, line in enumerate(lines) if line[0] not in " -"]
            lines.insert(self.random.choice(starts), "<<: *base")
        return lines

    def yaml(self):
        lines = ["base: &base {s1: merged, s9: on, s0: 010}", *self.entries(0), f"m2.s0: {self.scalar()}"]
        return lines + [f"v{number}: {self.simple()}" for number in self.some(range(4), 2)]

    def properties(self):
        lines = []
        for key in self.some(["s0", "s1", "m0.s0", "m0.s1", "m1.l0[]", "l0[]", "v0", "s-two"], 5):
            values = [self.simple(), "", "a\\,b", "two words ", "\\u00e9", "a\\\n   b"]
            values += [] if key == "v0" else PLACEHOLDERS
            value = self.random.choice([",", ", "]).join(self.some(values, 3 if key.endswith("]") else 1))
            lines.append(self.random.choice(["", "  "]) + key + self.random.choice(["=", " = ", ":", " "]) + value)
        return lines

    def text(self, ending):
        is_yaml = ending != "properties"
        document = self.yaml if is_yaml else self.properties
        lines = document()
        for _ in range(self.random.randrange(3)):
            lines.append("---" if is_yaml else "#---")
            if self.random.random() < 0.7:
                condition = self.random.choice(CONDITIONS)
                lines.append(f"spring.config.activate.on-profile: {condition if is_yaml else condition.strip(chr(39))}")
            lines += document()
        return "".join(f"{line}\n" for line in lines)

    def folder(self):
        """Returns the texts by their paths."""
        suffixes = ["", *(f"-{profile}" for profile in PROFILES)]
        stems = [name + suffix for name in ["application", *APPLICATIONS] for suffix in suffixes]
        files = {}
        for stem in self.some([*stems, *(f"{name}-default" for name in ["application", *APPLICATIONS])], 10):
            files |= {f"{stem}.{each}": self.text(each) for each in self.some(["yml", "yaml", "properties"], 2)}
        for suffix in self.some(suffixes, 3):
            files[f"log/back{suffix}.xml"] = f"{suffix} {' '.join(self.some(PLACEHOLDERS, 4))} \\${{v0}}\n"
        return files

    def names(self):
        """Returns the applications and the profiles of a request."""
        profiles = ",".join(self.some([*PROFILES, "other", "default"], 3)) if self.random.random() < 0.8 else "default"
        return ",".join(self.some([*APPLICATIONS, "unknown"], 2)), profiles

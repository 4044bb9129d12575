"""The link checker of scripts/docs, which runs this file with its own Python environment."""

import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

CHECKER = Path(__file__).parents[2] / "packaging/site/check_links.py"


def check(readme, index):
    with tempfile.TemporaryDirectory() as folder:
        files = {
            "README.md": readme,
            "docs/page.md": "# Page\n\n## Flash: `sync_every`\n",
            "build/site/index.html": index,
            "build/site/page/index.html": '<h2 id="flash">Flash</h2>',
        }
        for name, text in files.items():
            path = Path(folder, name)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)
        command = [sys.executable, CHECKER, ".", "build/site"]
        result = subprocess.run(command, cwd=folder, capture_output=True, text=True)
        return result.returncode, result.stderr.splitlines()


class CheckLinks(unittest.TestCase):
    def test_accepts_valid_and_external_links_and_ignores_code(self):
        readme = "[a](docs/page.md#flash-sync_every) [b](docs) [c](https://example.org) `[d](gone)`"
        index = '<a href="page/#flash">a</a> <a href="https://example.org">b</a>'
        self.assertEqual(check(readme, index), (0, []))

    def test_reports_each_broken_link_anchor_and_external_resource(self):
        readme = "[a](docs/gone.md) [b](docs/page.md#gone) [c](..) ![d](gone.png)"
        index = '<a href="page/#gone">a</a> <script src="https://example.org/a.js"></script>'
        expected = [
            "README.md: docs/gone.md: no such file",
            "README.md: docs/page.md#gone: no such anchor",
            "README.md: ..: no such file",
            "README.md: gone.png: no such file",
            "build/site/index.html: page/#gone: no such anchor",
            "build/site/index.html: https://example.org/a.js: loaded from another host",
        ]
        self.assertEqual(check(readme, index), (1, expected))


if __name__ == "__main__":
    unittest.main()

"""MkDocs hooks that render a page as GitHub does, with the same anchors.

MkDocs' own parser is not CommonMark: it differs on nested lists, on code in lists, and on `\\|` in
tables. Here markdown-it parses the page, and MkDocs takes the tree for its links and headings.
"""

import html
from xml.etree import ElementTree

import pygments
from check_markdown import heading_ids  # type: ignore[import-not-found]
from markdown import Extension, Markdown
from markdown.preprocessors import Preprocessor
from markdown.treeprocessors import Treeprocessor
from markdown_it import MarkdownIt
from mkdocs.config.defaults import MkDocsConfig
from pygments.formatters import HtmlFormatter
from pygments.lexers import get_lexer_by_name
from pygments.util import ClassNotFound


def code_block(code: str, language: str) -> str:
    """Returns the markup that the theme expects for code, or for a diagram."""
    if language == "mermaid":
        return f'<pre class="mermaid"><code>{html.escape(code)}</code></pre>'
    try:
        body = pygments.highlight(code, get_lexer_by_name(language), HtmlFormatter(nowrap=True))
    except ClassNotFound:
        body = html.escape(code)
    return f'<div class="highlight"><pre><code>{body}</code></pre></div>'


def render(text: str) -> ElementTree.Element:
    parser = MarkdownIt("commonmark", {"html": False}).enable(["table", "strikethrough"])
    parser.add_render_rule("fence", lambda _renderer, tokens, index, *_: code_block(
        tokens[index].content, tokens[index].info.strip()))
    tokens = parser.parse(text)
    headings = [index for index, token in enumerate(tokens) if token.type == "heading_open"]
    titles = [tokens[index + 1].content for index in headings]
    for index, name in zip(headings, heading_ids(titles), strict=True):
        tokens[index].attrSet("id", name)
    markup = parser.renderer.render(tokens, parser.options, {})
    tree = ElementTree.fromstring(f"<div>{markup}</div>")
    for element in tree.iter():  # Python-Markdown writes text that looks like an entity unescaped.
        element.text = element.text and element.text.replace("&", "&amp;")
        element.tail = element.tail and element.tail.replace("&", "&amp;")
    return tree


class SourceReader(Preprocessor):
    """Keeps the page's text, and leaves Python-Markdown nothing to parse."""

    text = ""

    def run(self, lines: list[str]) -> list[str]:
        self.text = "\n".join(lines)
        return []


class TreeBuilder(Treeprocessor):
    def __init__(self, reader: SourceReader) -> None:
        super().__init__()
        self.reader = reader

    def run(self, root: ElementTree.Element) -> None:
        root.extend(render(self.reader.text))


class CommonMark(Extension):
    def extendMarkdown(self, md: Markdown) -> None:
        reader = SourceReader(md)
        md.preprocessors.register(reader, "commonmark", 100)  # Before all others.
        # After Python-Markdown's formatting (10), and before MkDocs reads the headings (5).
        md.treeprocessors.register(TreeBuilder(reader), "commonmark", 8)


def on_config(config: MkDocsConfig) -> None:
    config.markdown_extensions.append(CommonMark())  # type: ignore[arg-type]

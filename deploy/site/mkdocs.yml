# The guide as a site. build.sh runs MkDocs with this file; pages.py supplies the navigation.
site_name: Naru
docs_dir: ../guide
site_dir: ../../build/site
copyright: Apache-2.0. licenses.txt has the notices of this site's scripts.

strict: true
validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

hooks: [pages.py, rendering.py, assets.py]
markdown_extensions:
  - toc: {permalink: true, toc_depth: 3}

plugins:
  - search: {separator: '[\s\-,:=()\[\]{}"/]+|\.(?!\d)'}
  - offline  # The site works from files, without a web server.
extra:
  generator: false
  polyfills: [assets/iframe-worker.js]  # Otherwise the plugin offline loads it from a CDN.

theme:
  name: material
  custom_dir: theme
  font: false  # Otherwise the theme loads fonts from Google.
  favicon: assets/icon.svg
  icon: {logo: material/ferry}
  features: [content.code.copy, navigation.footer, search.highlight]
  palette: {primary: teal}
extra_css: [assets/guide.css]

# Zensical's settings for `scripts/docs site`. website.py adds the navigation.
site_name: JobD
docs_dir: pages
use_directory_urls: false
theme:
  font: false # or readers' browsers would contact Google
  features: [content.code.copy, navigation.footer, search.highlight]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default}
    - {media: "(prefers-color-scheme: dark)", scheme: slate}
markdown_extensions:
  - tables
  - sane_lists # keeps the numbers of steps that have code blocks between them
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: true
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}} # as on GitHub

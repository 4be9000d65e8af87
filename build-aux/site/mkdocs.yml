# build.sh appends the navigation, which comes from docs/README.md.
site_name: sdb
docs_dir: pages
use_directory_urls: false
theme:
  name: material
  # The default fonts would be loaded from another host.
  font: false
  features: [navigation.tabs, search.highlight]
extra_css: [site.css]
markdown_extensions:
  - tables
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: true
      # The same anchors as on GitHub.
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}

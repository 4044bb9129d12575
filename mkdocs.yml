# The documentation site. Build it with scripts/docs.
site_name: Rejoin
site_dir: build/site

theme:
  name: material
  custom_dir: packaging/site/theme
  font: false # web fonts would be loaded from another host
  features:
    - content.code.copy
    - navigation.footer
    - navigation.sections
    - search.highlight
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
extra_css: [site.css]

validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

markdown_extensions:
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: true
      toc_depth: 3
      slugify: !!python/object/apply:pymdownx.slugs.slugify { kwds: { case: lower } } # as on GitHub

hooks: [packaging/site/api_pages.py]

plugins:
  - search
  - mkdocstrings:
      handlers:
        python:
          paths: [python]
          options:
            extensions: [packaging/site/python_signatures.py]
            filters: ["!^_", "^__init__$"]
            heading_level: 2
            merge_init_into_class: true
            separate_signature: true
            show_if_no_docstring: true
            show_root_heading: true
            show_signature_annotations: true
            show_source: false
            signature_crossrefs: true

nav:
  - index.md
  - Getting started:
      - getting-started/agent-service.md
      - getting-started/edge-fleet.md
      - getting-started/partition-simulation.md
  - Concepts:
      - concepts/consistency.md
      - concepts/data-types.md
      - concepts/agent-state.md
      - concepts/history.md
      - concepts/comparison.md
      - concepts/glossary.md
  - How-to guides:
      - how-to/installing.md
      - how-to/python.md
      - how-to/python-remote.md
      - how-to/langgraph.md
      - how-to/pydantic-ai.md
      - how-to/mcp.md
      - how-to/production.md
      - how-to/testing-agents.md
      - how-to/simulate-python.md
      - how-to/simulate-applications.md
      - how-to/typescript.md
      - how-to/vercel-ai.md
      - how-to/cpp.md
      - how-to/c-api.md
      - how-to/http.md
      - how-to/redis.md
      - how-to/attachments.md
      - how-to/search.md
      - how-to/deploying.md
      - how-to/kubernetes.md
      - how-to/operating.md
      - how-to/backups.md
      - how-to/encryption.md
      - how-to/fleets.md
      - how-to/port-443.md
      - how-to/spaces.md
      - how-to/upgrading.md
      - how-to/small-devices.md
      - how-to/console.md
      - how-to/simulation.md
  - Reference:
      - reference/cli.md
      - reference/configuration.md
      - reference/commands.md
      - reference/redis-commands.md
      - reference/failover.md
      - reference/metrics.md
      - reference/log-events.md
      - reference/scenario-keys.md
      - reference/python-api.md
      - reference/cpp-api.md
  - Internals:
      - internals/architecture.md
      - internals/threads.md
      - internals/kernel.md
      - internals/sequence.md
      - internals/protocol.md
      - internals/replication.md
      - internals/ownership.md
      - internals/fleets.md
      - internals/clocks.md
      - internals/attachments.md
      - internals/search.md
      - internals/redis.md
      - internals/formats.md
      - internals/encryption.md
      - internals/larger-than-memory.md
      - internals/dormant-spaces.md
      - internals/repairs.md
      - internals/simulator.md
      - internals/decisions.md
      - internals/benchmarks.md

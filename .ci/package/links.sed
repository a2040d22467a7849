# The installed manual has README.md and SECURITY.md beside the pages of docs/, and lacks the pages for contributors.
s,]\(docs/,](,g
s,]\(\.\./SECURITY,](SECURITY,g
s,\[([^]]*)]\((\.\./)*(CONTRIBUTING\.md|tests/[a-z]+/README\.md)[^)]*\),\1 (`\3` in the source),g

# The installed manual has README.md and SECURITY.md beside the pages of docs/, and lacks the code and the pages for contributors.
s,]\(docs/,](,g
s,]\(\.\./((\.\./)*(README|SECURITY)\.md),](\1,g
s,\[([^]]*)]\((\.\./)*(CONTRIBUTING\.md|(cmd|kv|shard|snapshot|tests)/[^)#]*)[^)]*\),\1 (`\3` in the source),g

# openapi-python-client does not have to format what it generates.
post_hooks: []

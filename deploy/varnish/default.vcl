# Varnish in front of an API on the same machine: docs/guides/cdn.md.

vcl 4.1;

backend api {
  .host = "127.0.0.1";
  .port = "8000";
}

include "./pictures.vcl";

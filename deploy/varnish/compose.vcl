# Varnish in front of the API of compose.yml: deploy/compose/varnish.yml.

vcl 4.1;

backend api {
  .host = "api";
  .port = "8000";
}

include "./pictures.vcl";

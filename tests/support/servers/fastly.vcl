# Makes Varnish decide as Fastly does by default, by its documentation of caching semantics.

vcl 4.1;

backend api {
  .host = "127.0.0.1";
  .port = "8000";
}

# Credentials and cookies neither bypass the cache nor belong to its key.
sub vcl_recv {
  if (req.method == "GET" || req.method == "HEAD") {
    return (hash);
  }
  return (pass);
}

sub vcl_backend_response {
  set beresp.grace = 0s;
  if (beresp.status != 200 && beresp.status != 203 && (beresp.status < 300 || beresp.status > 302)
      && beresp.status != 404 && beresp.status != 410) {
    set beresp.uncacheable = true;
    set beresp.ttl = 0s;
  } elsif (beresp.http.Cache-Control ~ "(private|no-store)" || beresp.http.Set-Cookie) {
    set beresp.uncacheable = true;
    set beresp.ttl = 2m;
  } elsif (beresp.http.Cache-Control !~ "(max-age|s-maxage)=") {
    # The directive no-cache has no effect.
    set beresp.ttl = 1h;
  }
  return (deliver);
}

sub vcl_deliver {
  set resp.http.X-Cache = "MISS";
  if (obj.hits > 0) {
    set resp.http.X-Cache = "HIT";
  }
}

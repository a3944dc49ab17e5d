# Caches the pictures that the API declares public, and purges them by their photo's id.
# All other requests reach the API unchanged. So if PHOTO_TRUSTED_PROXIES lists Varnish, only your
# proxy may reach Varnish.

import std;

acl purgers {
  "127.0.0.1";
  "::1";
  "10.0.0.0"/8;
  "172.16.0.0"/12;
  "192.168.0.0"/16;
  "fc00::"/7;
}

sub vcl_recv {
  # Purges have a port of their own (varnishd -a purge=...), because behind a TLS proxy every
  # visitor seems to have a private IP address.
  if (local.socket == "purge") {
    call purge_photos;
  }
  # Pipe, because WebSockets need it, and Varnish would hold originals, downloads and ZIP files in
  # memory, although it may not cache them.
  if (req.method !~ "^(GET|HEAD)$"
      || req.url !~ "^[^?]*/photos/[0-9a-f-]{36}/[^/?]+(\?|$)"
      || req.url ~ "^[^?]*/original(\?|$)"
      || req.url ~ "[?&]download(=|&|$)") {
    return (pipe);
  }
  call normalize_accept;
  # Also with cookies or a key: the API never declares a picture public that needs them.
  return (hash);
}

sub purge_photos {
  if (client.ip !~ purgers) {
    return (synth(403));
  }
  if (req.method != "POST" || req.http.Surrogate-Key !~ "^[\w-][\w -]*$") {
    return (synth(400, "POST the ids of photos in the header Surrogate-Key"));
  }
  # Varnish works off bans in the background only if they test nothing but obj.*.
  if (!std.ban("obj.http.Surrogate-Key ~ ^(" + regsuball(req.http.Surrogate-Key, " +", "|") + ")$")) {
    return (synth(500, std.ban_error()));
  }
  return (synth(200, "Purged"));
}

sub vcl_synth {
  # Without this header, the role notify sends one id in each request.
  if (local.socket == "purge") {
    set resp.http.Purge-Batch = "100";
  }
}

# Reduces the many Accept headers of browsers to four, so that they share their copies.
sub normalize_accept {
  # The API decides for clients that weigh formats, or insist on JPEG or PNG. Browsers do neither.
  if (req.http.Accept ~ "(?i)image/(avif|webp|jpeg|png)\s*;"
      || (req.http.Accept ~ "(?i)image/(jpeg|png)" && req.http.Accept !~ "/\*")) {
    return (pass);
  }
  if (req.http.Accept ~ "(?i)image/avif" && req.http.Accept ~ "(?i)image/webp") {
    set req.http.Accept = "image/avif,image/webp,*/*";
  } elsif (req.http.Accept ~ "(?i)image/avif") {
    set req.http.Accept = "image/avif,*/*";
  } elsif (req.http.Accept ~ "(?i)image/webp") {
    set req.http.Accept = "image/webp,*/*";
  } else {
    set req.http.Accept = "*/*";
  }
}

sub vcl_pipe {
  if (req.http.Upgrade ~ "(?i)^websocket$") {
    set bereq.http.Upgrade = req.http.Upgrade;
    set bereq.http.Connection = req.http.Connection;
  }
}

sub vcl_backend_fetch {
  set bereq.http.Fetch-Started = now;
}

sub vcl_backend_response {
  # Keep the expired copy while the API is unavailable.
  if (bereq.is_bgfetch && beresp.status >= 500) {
    return (abandon);
  }
  # A ban misses a response that is still on its way. The role notify repeats each purge after
  # 10 s, which catches all but slower responses.
  if (now - std.time(bereq.http.Fetch-Started, now) > 8s
      || beresp.http.Cache-Control !~ "^public"
      || !beresp.http.Surrogate-Key) {
    set beresp.uncacheable = true;
    set beresp.ttl = 2m;
    set beresp.grace = 0s;
    return (deliver);
  }
  unset beresp.http.X-Request-ID;
  # An expired copy is served while it is refreshed, but not if it is signed, moderated or a
  # redirect to S3.
  if (beresp.status == 200 && beresp.http.Cache-Control !~ "must-revalidate") {
    set beresp.grace = beresp.ttl;
  } else {
    set beresp.grace = 0s;
  }
}

sub vcl_deliver {
  if (obj.hits > 0) {
    set resp.http.X-Cache = "HIT";
  } else {
    set resp.http.X-Cache = "MISS";
  }
}

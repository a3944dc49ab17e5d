-- The image runs this once, on a new volume, in Kubernetes and in Compose.
-- The role `search` gets a user that owns its database, but is no superuser.
\getenv password POSTGRES_PASSWORD
CREATE ROLE photo_pipeline LOGIN PASSWORD :'password';
CREATE DATABASE photo_search OWNER photo_pipeline;

-- The image gave the superuser the same password. Without one, it can connect only from inside the container.
ALTER ROLE postgres PASSWORD NULL;

\connect photo_search
CREATE EXTENSION vector;

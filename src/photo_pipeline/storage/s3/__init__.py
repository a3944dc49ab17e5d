"""Store blobs in S3; no other package imports obstore or botocore."""

"""A bucket of MinIO for a broker's firmware files."""

from sink_servers import KEY_ID, REGION, SECRET, aws_client


def create_bucket(minio, name):
    """Returns the broker's settings for the new bucket, and a function that lists its objects."""
    client = aws_client("s3", minio.url)
    client.create_bucket(Bucket=name)
    settings = (
        f"firmware_bucket {name}\nfirmware_s3_endpoint {minio.url}\nfirmware_s3_region {REGION}\n"
        f"firmware_s3_access_key_id {KEY_ID}\nfirmware_s3_secret_access_key {SECRET}\n"
    )
    return settings, lambda: client.list_objects_v2(Bucket=name).get("Contents", [])

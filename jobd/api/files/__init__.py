"""Routes for uploading file sets."""

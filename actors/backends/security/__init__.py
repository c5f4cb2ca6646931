"""Create certificates, check signatures, encrypt secrets and keep the audit trail."""

"""Find the folders in which a Django site stores its uploads."""

from __future__ import annotations

from importlib import import_module


def storage_locations() -> set[str]:
    """Return MEDIA_ROOT and the locations of other local storages, without creating a storage."""
    settings = import_module("django.conf").settings
    local = import_module("django.core.files.storage").FileSystemStorage
    locations = [settings.MEDIA_ROOT]
    for alias, storage in settings.STORAGES.items():
        if alias != "staticfiles" and storage["BACKEND"].endswith(local.__name__):
            locations.append(storage.get("OPTIONS", {}).get("location"))
    for models in import_module("django.apps").apps.all_models.values():
        fields = (field for model in models.values() for field in model._meta.local_fields)
        storages = (field.storage for field in fields if hasattr(field, "storage"))
        locations += [each.base_location for each in storages if issubclass(type(each), local)]
    return {str(each) for each in locations if each}

"""The types of the responses that the client library decodes.

Every client loads these modules, so they import only the stored records, and no decisions.
"""

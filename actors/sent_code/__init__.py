"""Send a class or function to another process, which may have another version of Python.

`gathering` turns a definition into a `Code`, and `loading` turns that into a definition again.
Whatever can be imported travels as its name, and the rest as source text. Nothing is pickled.
"""
